// Small parts that several sections of the page share.

import { linkTo } from './choices.js';
import { fold, h } from './dom.js';
import { isFresh } from './news.js';
import { named, say } from './words.js';

const SIGNS = {
    ok: 'M8 1.5a6.5 6.5 0 1 0 0 13a6.5 6.5 0 0 0 0-13M5.2 8.2l2 2l3.6-4',
    warn: 'M8 1.8L14.8 13.8H1.2ZM8 6.4v3M8 11.6v.01',
    error: 'M5.3 1.5h5.4l3.8 3.8v5.4l-3.8 3.8H5.3l-3.8-3.8V5.3ZM5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4',
    other: 'M8 1.5a6.5 6.5 0 1 0 0 13a6.5 6.5 0 0 0 0-13M5 8h.01M8 8h.01M11 8h.01',
};

/** The same width as in page.css. */
export const narrow = matchMedia('(max-width: 640px)');

/** Higher is worse. A health that this page does not know counts as a warning. */
export const badness = health => ({ ok: 0, note: 0, error: 2 })[health] ?? 1;

/** The consequences of an outage that an expected failover will end are left out: the finding about the outage covers them. */
export const findingsOf = subject => subject.findings.filter(finding => !finding.awaitsFailover);

export const problemsOf = subject => findingsOf(subject).filter(finding => finding.severity !== 'note');

/** Each node of a cluster says that the cluster is down, but that is one problem. */
export const distinctProblemsOf = subject =>
    groupedBy(problemsOf(subject), finding => (finding.code === 'cluster-down' ? finding.code : finding)).map(([first]) => first);

export const isLoss = finding => finding.code === 'data-lost';

const isOutage = finding => finding.code === 'no-primary' && finding.severity === 'error';

/** A present outage is more urgent than a past loss, which stays on the page for a day. */
export const hasOutage = subject => problemsOf(subject).some(isOutage);

export const acceptedOf = subject => (subject.accepted ?? []).filter(({ finding }) => !finding.awaitsFailover);

export const acceptedProblemsOf = subject => acceptedOf(subject).filter(({ finding }) => finding.severity !== 'note');

/** The name of a shard for people. One that exists no more has only its key. */
export function labelOf(deployment, name) {
    const shard = deployment.shards.find(each => each.name === name);
    return shard ? shard.label : say('shard.former', { name });
}

/** A deployment is not called well before the doctor has checked all of it, nor a copy before it answers and has made its full copy. */
export function healthOf(subject) {
    const isCopy = 'url' in subject;
    if (subject.health !== 'ok') {
        return subject.health;
    }
    if (!isFresh() || !(isCopy ? subject.reached : subject.examined)) {
        return 'waiting';
    }
    if (subject.notChecked?.length > 0) {
        return 'partial';
    }
    if (isCopy && subject.state.lagMillis == null) {
        return 'copying';
    }
    return acceptedProblemsOf(subject).length > 0 ? 'accepted' : 'ok';
}

/** Each health has a shape of its own, so that nobody needs to tell colours apart. */
export function sign(health) {
    return h('svg', { class: 'sign', 'data-health': health, viewBox: '0 0 16 16', 'aria-hidden': 'true' },
        h('path', { d: SIGNS[health === 'accepted' ? 'ok' : health] ?? SIGNS.other }));
}

export function badge(health) {
    return h('span', { class: 'badge', 'data-health': health }, sign(health), named('health', health));
}

/** One figure of a copy or a backup, with further lines in small print. */
export function figure(key, value, ...more) {
    return h('div', { key }, h('dt', {}, say(key)), h('dd', {}, h('b', {}, value || say('figure.unknown')),
        more.filter(Boolean).map(line => h('small', {}, line))));
}

/** Links, of which one is the present choice. */
export function switcher(label, name, values, present, wordsOf) {
    return h('nav', { class: 'switcher', 'aria-label': label }, values.map(value =>
        h('a', { href: linkTo({ [name]: value }), 'aria-current': value === present && 'true' }, wordsOf(value))));
}

export function table(columns, rows) {
    return h('table', {},
        h('thead', {}, h('tr', {}, columns.map(column => h('th', { scope: 'col' }, say(`column.${column}`))))),
        h('tbody', {}, rows));
}

/** Lists of the items that have the same key, in the order of each list's first item. */
export function groupedBy(items, keyOf) {
    const groups = new Map();
    items.forEach(item => groups.set(keyOf(item), [...(groups.get(keyOf(item)) ?? []), item]));
    return [...groups.values()];
}

/** The first items, and the others folded away. */
export function firstAndFolded(items, count, view, summary) {
    const others = items.slice(count);
    return [view(items.slice(0, count)), others.length > 0 && fold('others', summary(others), () => view(others))];
}
