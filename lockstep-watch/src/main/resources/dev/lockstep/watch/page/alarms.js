// Which alarms were sent, which wait, and which failed.

import { h } from './dom.js';
import { firstAndFolded, groupedBy, sign, table } from './parts.js';
import { listed, named, prose, say, time } from './words.js';

const UNFOLDED = 5;
const TONES = { sent: 'ok', failed: 'error' };

export const failingReceivers = state => state.receivers.filter(receiver => receiver.problem);

const nameOf = receiver => (receiver === 'command' ? say('alarms.command') : receiver);

/** For the top of the page: whoever relies on alarms must learn that there will be none. */
export function unheard(state) {
    const failing = failingReceivers(state);
    return failing.length > 0 && h('ul', { key: 'unheard', id: 'unheard', class: 'notice', 'data-health': 'warn' },
        failing.map(({ name, waiting, problem }) => h('li', {},
            h('a', { href: '#alarms' }, say('alarms.unheard', { receiver: nameOf(name) })),
            h('span', {}, listed(prose(problem), waiting > 0 && say('alarms.waiting', { n: waiting }))))));
}

export function alarmList({ alarms, receivers }) {
    const byAlarm = groupedBy(alarms, ({ at, summary }) => `${at} ${summary}`);
    const rows = some => table(['when', 'alarm', 'delivery'], some.map(row));
    const more = rest => {
        const all = say('alarms.more', { n: rest.length });
        const unsent = rest.filter(deliveries => deliveries.some(each => each.outcome !== 'sent')).length;
        return unsent > 0 ? say('alarms.unsent', { all, n: unsent }) : all;
    };
    return h('section', { key: 'alarms', id: 'alarms', class: 'part' },
        h('h2', {}, say('alarms.title')),
        h('p', { class: 'about' }, receivers.length === 0
            ? say('alarms.nobody')
            : say('alarms.receivers', { names: listed(...receivers.map(receiver => nameOf(receiver.name))) })),
        alarms.length > 0
            ? h('div', { class: 'panel' }, firstAndFolded(byAlarm, UNFOLDED, rows, more))
            : receivers.length > 0 && h('p', { class: 'panel quiet' }, say('alarms.none')));
}

/** One alarm, with what became of it at each receiver. */
function row(deliveries) {
    const [{ at, name, code, where, label, seen }] = deliveries;
    return h('tr', { key: `${at} ${code} ${where}` },
        h('td', {}, h('time', { datetime: at }, time(at))),
        h('td', {},
            h('p', {}, h('b', {}, listed(label && named('alarm', label), name)), ' ', h('code', {}, code)),
            h('p', {}, prose(seen)),
            !seen.includes(where) && where !== name && h('small', {}, where)),
        h('td', {}, deliveries.map(delivery)));
}

function delivery({ receiver, outcome, attempts, problem }) {
    const tone = TONES[outcome] ?? (problem ? 'warn' : 'waiting');
    return h('div', { key: receiver, 'data-outcome': outcome },
        h('p', { class: 'outcome', 'data-health': tone },
            h('b', {}, sign(tone), named('outcome', outcome === 'waiting' && problem ? 'retried' : outcome)),
            listed(nameOf(receiver), attempts > 1 && say('alarms.attempts', { n: attempts }))),
        outcome !== 'sent' && problem && h('p', {}, prose(problem)));
}
