// The servers of a deployment as they are now: each shard with its primary and replicas, and the sentinels.

import { h } from './dom.js';
import { figure, firstAndFolded, problemsOf } from './parts.js';
import { mark } from './picture.js';
import { bytes, duration, listed, named, number, say } from './words.js';

const UNFOLDED = 6;
const isWell = node => ['primary', 'replica', 'hidden'].includes(node.state);

/** The shards with their trouble, the worst first: 3 without a primary, 2 with a server that is not well, 1 with a finding. */
export function shardsOf(deployment) {
    const found = new Set(problemsOf(deployment).map(finding => finding.shard));
    const troubleOf = ({ name, nodes }) => {
        if (!nodes.some(node => node.state === 'primary')) {
            return 3;
        }
        return nodes.every(isWell) ? Number(found.has(name)) : 2;
    };
    return deployment.shards.map(shard => ({ ...shard, trouble: troubleOf(shard) })).sort((a, b) => b.trouble - a.trouble);
}

export function servers(deployment, now) {
    const cards = shards => h('div', { class: 'cards' },
        shards.map(shard => shardCard(shard, now)),
        deployment.sentinels.length > 0 && sentinelCard(deployment.sentinels));
    return deployment.shards.length + deployment.sentinels.length > 0 && h('section', { key: 'servers', id: 'servers' },
        h('h3', {}, say('servers.title')),
        firstAndFolded(shardsOf(deployment), UNFOLDED, cards, others => {
            const all = say('servers.more', { n: others.length });
            const troubled = others.filter(shard => shard.trouble > 0).length;
            return troubled > 0 ? say('all.some', { all, n: troubled }) : all;
        }));
}

function shardCard(shard, now) {
    const health = ['ok', 'ok', 'warn', 'error'][shard.trouble];
    return h('div', { key: `shard ${shard.name}`, class: 'panel shard', 'data-health': health },
        h('h4', {}, shard.label),
        h('ul', {}, shard.nodes.map(node => row(node, detail(node, now)))),
        shard.data && figures(shard.data));
}

/** Those of the primary. */
function figures({ keys, usedBytes, maxBytes, writesPerSecond }) {
    const limit = maxBytes > 0 ? say('data.limit', { limit: bytes(maxBytes) }) : maxBytes === 0 && say('data.unlimited');
    return h('dl', { class: 'figures' },
        figure('curve.keys', keys != null && number(keys)),
        figure('curve.memory', usedBytes != null && bytes(usedBytes), limit),
        figure('curve.writes', writesPerSecond != null && number(writesPerSecond)));
}

function sentinelCard(sentinels) {
    const health = sentinels.every(each => each.reachable) ? 'ok' : 'warn';
    return h('div', { key: 'sentinels', class: 'panel shard', 'data-health': health },
        h('h4', {}, say('servers.sentinels')),
        h('ul', {}, sentinels.map(each => row({ ...each, state: each.reachable ? 'answers' : 'no-answer' }))));
}

function detail(node, now) {
    if (!isWell(node)) {
        const seconds = Math.max(1, Math.round((now - Date.parse(node.since)) / 1000));
        return node.since && say('node.for', { duration: duration(seconds * 1000) });
    }
    if (node.state === 'primary' || node.lagBytes == null) {
        return null;
    }
    const lag = listed(node.lagMillis > 0 && duration(node.lagMillis), bytes(node.lagBytes));
    return node.lagBytes === 0 ? say('node.level') : say('node.behind', { lag });
}

function row({ address, state, problem }, more) {
    return h('li', { key: address, class: 'node', 'data-state': state },
        mark(state),
        h('span', { class: 'address' }, address),
        h('span', { class: 'state' }, h('b', {}, named('state', state))),
        (more || problem) && h('small', {}, listed(more, problem)));
}
