// The running copies of `lockstep sync`: phase, rate, lag and last comparison.

import { fold, h } from './dom.js';
import { accepted, notes, problems } from './findings.js';
import { isFresh } from './news.js';
import { badge, figure, healthOf, sign, table } from './parts.js';
import { bytes, duration, listed, named, prose, say, time } from './words.js';

const UNFOLDED = 6;

export function copyList(copies) {
    return copies.length > 0 && h('section', { key: 'copies', id: 'copies', class: 'part' },
        h('h2', {}, say('copies.title')),
        copies.map(copy => h('div', { key: copy.name, class: 'panel copy' },
            h('div', { class: 'title' }, h('h3', {}, copy.name), badge(healthOf(copy))),
            h('p', { class: 'about' }, ends(copy)),
            h('dl', { class: 'figures' }, figures(copy)),
            problems(copy),
            memberList(copy),
            accepted(copy),
            notes(copy))));
}

function ends({ state, url }) {
    return state ? ['from', 'to'].map(end => h('span', {}, say(`copy.${end}`), ' ', h('code', {}, state[end]))) : h('code', {}, url);
}

/**
 * The last rate and lag of a copy that no longer answers would pass for present ones, so they are left out. So is the lag of 0 of a
 * hindered copy, which may only mean that it does not hear its source.
 */
function figures({ state, reached, members }) {
    const present = (reached && state) || {};
    const phase = state && named('phase', state.phase);
    const halt = reached ? present.problem && 'copy.hindered' : 'copy.unreached';
    const left = present.secondsLeft != null && say('copy.left', { duration: duration(present.secondsLeft * 1000) });
    const incomplete = !reached && members.length > 0;
    const absent = new Set(members.filter(each => each.status !== 'answers' && each.member).map(numberOf));
    return [
        incomplete ? figure('copy.phase', say('copy.incomplete'), absent.size > 0 && say('copy.member', { names: listed(...absent) }))
            : halt ? figure('copy.phase', say(halt), phase && say('copy.was', { phase })) : figure('copy.phase', phase, left),
        figure('copy.rate', rate(present)),
        figure('copy.lag', ...lag(present)),
        state?.comparison ? comparison(state.comparison) : figure('copy.comparison', state && say('copy.uncompared')),
    ];
}

function lag(state) {
    const { lagMillis, lagBytes } = state.problem && !state.lagBytes ? {} : state;
    return [lagMillis != null && duration(lagMillis), lagBytes != null && bytes(lagBytes)];
}

const numberOf = ({ member }) => member ?? '?';

function memberList({ members }) {
    const all = () => table(['member', 'phase', 'lag', 'address'], members.map(memberRow));
    return members.length > 0 && h('div', { class: 'members' },
        members.length > UNFOLDED ? fold('members', say('copy.members'), all) : all());
}

function memberRow(member) {
    const { url, status, state } = member;
    const answers = status === 'answers';
    const health = !answers || state.problem ? 'error' : state.phase === 'live' && isFresh() ? 'ok' : 'waiting';
    const words = !answers ? named('member', status) : state.problem ? say('copy.hindered') : named('phase', state.phase);
    return h('tr', { key: `${numberOf(member)} ${url}`, 'data-status': status },
        h('td', {}, numberOf(member)),
        h('td', {}, h('p', { class: 'outcome', 'data-health': health }, h('b', {}, sign(health), words))),
        h('td', {}, answers && listed(...lag(state))),
        h('td', {}, url && h('code', {}, url)));
}

function rate({ keysPerSecond, commandsPerSecond }) {
    if (keysPerSecond != null) {
        return say('copy.keys', { n: keysPerSecond });
    }
    return commandsPerSecond != null && say('copy.commands', { n: commandsPerSecond });
}

function comparison({ at, verdict, keys, different, example }) {
    const failed = verdict === 'failed';
    return figure('copy.comparison', named('verdict', verdict),
        time(at),
        !failed && say('copy.compared', { n: keys, different }),
        example && (failed ? prose(example) : say('copy.example', { key: example })));
}
