// The running copies of `lockstep sync`: phase, rate, lag and last comparison.

import { h } from './dom.js';
import { accepted, notes, problems } from './findings.js';
import { badge, figure, healthOf } from './parts.js';
import { bytes, duration, named, prose, say, time } from './words.js';

export function copyList(copies) {
    return copies.length > 0 && h('section', { key: 'copies', id: 'copies', class: 'part' },
        h('h2', {}, say('copies.title')),
        copies.map(copy => h('div', { key: copy.name, class: 'panel copy' },
            h('div', { class: 'title' }, h('h3', {}, copy.name), badge(healthOf(copy))),
            h('p', { class: 'about' }, ends(copy)),
            h('dl', { class: 'figures' }, figures(copy)),
            problems(copy),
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
function figures({ state, reached }) {
    const present = (reached && state) || {};
    const phase = state && named('phase', state.phase);
    const halt = reached ? present.problem && 'copy.hindered' : 'copy.unreached';
    const left = present.secondsLeft != null && say('copy.left', { duration: duration(present.secondsLeft * 1000) });
    const { lagMillis, lagBytes } = halt && !present.lagBytes ? {} : present;
    const lag = [lagMillis != null && duration(lagMillis), lagBytes != null && bytes(lagBytes)];
    return [
        halt ? figure('copy.phase', say(halt), phase && say('copy.was', { phase })) : figure('copy.phase', phase, left),
        figure('copy.rate', rate(present)),
        figure('copy.lag', ...lag),
        state?.comparison ? comparison(state.comparison) : figure('copy.comparison', state && say('copy.uncompared')),
    ];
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
