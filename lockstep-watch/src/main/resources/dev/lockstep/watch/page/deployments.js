// The overview of all deployments, and the chosen one in detail.

import { RANGES, choose, linkTo } from './choices.js';
import { fold, h } from './dom.js';
import { eventList, pastOf } from './events.js';
import { accepted, notes, point, problems } from './findings.js';
import { badge, badness, firstAndFolded, groupedBy, hasOutage, healthOf, isLoss, narrow, problemsOf, sign, switcher } from './parts.js';
import { picture } from './picture.js';
import { servers, shardsOf } from './servers.js';
import { duration, listed, named, prose, say, time } from './words.js';

const UNFOLDED = 8;
const UNFOLDED_ON_A_PHONE = 4;
const RECENT_MILLIS = 3_600_000;

/** Such as "3 deployments, 1 in trouble". */
export function counted(key, subjects) {
    const all = say(key, { n: subjects.length });
    const troubled = subjects.filter(subject => badness(subject.health) > 0).length;
    return troubled > 0 ? say('all.some', { all, n: troubled }) : all;
}

export function overview(deployments, chosen, now) {
    const unfolded = narrow.matches ? UNFOLDED_ON_A_PHONE : UNFOLDED;
    const tiles = some => h('ul', { class: 'tiles' }, some.map(each => tile(each, each === chosen, now)));
    return deployments.length > 1 && h('nav', { key: 'overview', id: 'overview', 'aria-label': say('deployments.title') },
        firstAndFolded(deployments, unfolded, tiles, others => counted('deployments.more', others)));
}

function tile(deployment, chosen, now) {
    const health = healthOf(deployment);
    const link = { href: linkTo({ deployment: deployment.name, shard: null }), 'aria-current': chosen && 'true', 'data-leads-to': 'name' };
    return h('li', { key: deployment.name },
        h('a', { class: 'panel tile', 'data-health': health, ...link },
            sign(health),
            h('b', {}, deployment.name),
            h('span', { class: 'unseen' }, named('health', health)),
            h('small', {}, gist(deployment, now))));
}

function gist(deployment, now) {
    const [worst] = problemsOf(deployment);
    if (deployment.examined && !deployment.reached) {
        return say('deployment.unreached');
    }
    if (hasOutage(deployment)) {
        return say('all.outage');
    }
    if (worst) {
        return isLoss(worst) ? say('all.lost') : point(worst);
    }
    const failover = recentFailover(deployment, now);
    const lags = nodesOf(deployment).filter(node => node.lagMillis != null).map(node => node.lagMillis);
    return failover
        ? say('deployment.failover', { time: time(failover.at) })
        : listed(size(deployment), lags.length > 0 && say('deployment.lag', { lag: duration(Math.max(...lags)) }));
}

const nodesOf = deployment => deployment.shards.flatMap(shard => shard.nodes);

function size(deployment) {
    const [key, n] = deployment.kind === 'cluster' ? ['shards', deployment.shards.length] : ['servers', nodesOf(deployment).length];
    return n > 0 && say(`deployment.${key}`, { n });
}

function recentFailover(deployment, now) {
    return deployment.events.find(event => event.kind === 'failover' && now - Date.parse(event.at) < RECENT_MILLIS);
}

/** What watch could not check, for the place beside the headline. */
export function unchecked(deployments) {
    const reasons = ({ notChecked }) => groupedBy(notChecked, ({ where, why }) => `${where} ${why}`).map(same => h('p', {},
        prose(`${same[0].where}: ${same[0].why}`), ' ', h('code', {}, same.map(each => each.code).join(', '))));
    const waiting = deployments.filter(deployment => !deployment.examined).map(deployment => deployment.name);
    const partial = deployments.filter(deployment => deployment.notChecked.length > 0);
    const n = partial.reduce((sum, { notChecked }) => sum + new Set(notChecked.map(each => each.code)).size, 0);
    return waiting.length + n > 0 && h('div', { key: 'unchecked', id: 'unchecked' },
        waiting.length > 0 && h('p', { class: 'about' }, say('unchecked.yet', { names: listed(...waiting) })),
        n > 0 && fold('reasons', say('unchecked.some', { n, names: listed(...partial.map(each => each.name)) }), () =>
            partial.map(deployment => h('div', { class: 'panel' }, h('b', {}, deployment.name), reasons(deployment)))));
}

/** What the client does not promise there, and what watch does not see. */
function limits({ limits: texts }) {
    return texts.length > 0 && h('section', { key: 'limits', id: 'limits' },
        h('h3', {}, say('limits.title')),
        h('div', { class: 'panel' }, texts.map(text => h('p', {}, prose(text)))));
}

function shardChoice({ name, shards }, chosen) {
    const onchange = event => choose({ deployment: name, shard: event.target.value });
    const option = (value, words) => h('option', { key: value, value, selected: value === (chosen ?? '') }, words);
    return shards.length > 1 && h('select', { id: 'shard', 'aria-label': say('picture.shard'), onchange },
        option('', say('picture.all', { n: shards.length })),
        shards.map(shard => option(shard.name, shard.label)));
}

/** @param past the history, or whether the request for it has failed */
export function detail(deployment, past, chosen, now) {
    const { events, lanes } = pastOf(deployment, past.history);
    const failover = recentFailover(deployment, now);
    const shard = deployment.shards.find(each => each.name === chosen.shard)?.name ?? null;
    const troubled = shardsOf(deployment).filter(each => each.trouble > 0).map(each => each.name);
    const toDo = problems(deployment);
    return h('section', { key: `deployment ${deployment.name}`, id: 'deployment', class: 'part', 'aria-labelledby': 'name' },
        h('div', { key: 'title', class: 'title' },
            h('h2', { id: 'name', tabindex: -1 }, deployment.name),
            badge(healthOf(deployment)),
            deployment.examined && !deployment.reached && h('strong', {}, say('deployment.unreached'))),
        h('p', { key: 'about', class: 'about' },
            h('code', {}, deployment.uri),
            h('span', {}, listed(named('kind', deployment.kind), deployment.serverVersion, size(deployment)))),
        failover && h('p', { key: 'failover', class: 'notice' },
            h('a', { href: '#events' }, say('deployment.failover', { time: time(failover.at) })),
            h('span', {}, say('deployment.successor', failover))),
        servers(deployment, now),
        toDo && h('section', { key: 'problems' }, h('h3', {}, say('findings.title')), toDo),
        !narrow.matches && [accepted(deployment), notes(deployment)],
        h('section', { key: 'history', id: 'history' },
            h('div', { class: 'heading' },
                h('h3', {}, say('picture.title')),
                shardChoice(deployment, shard),
                switcher(say('picture.range'), 'range', RANGES, chosen.range, each => say(`range.${each}`))),
            past.failed && h('p', { key: 'failed', class: 'panel quiet' }, say('picture.failed')),
            past.history && picture(deployment, past.history, lanes, events, troubled, shard),
            !past.history && !past.failed && h('p', { class: 'panel quiet' }, say('picture.loading'))),
        narrow.matches && [accepted(deployment), notes(deployment)],
        limits(deployment),
        eventList(events, deployment));
}
