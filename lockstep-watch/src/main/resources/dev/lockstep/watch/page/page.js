// Puts the page together, and draws it again whenever there is news or the reader makes a choice.

import { alarmList, failingReceivers, unheard } from './alarms.js';
import { backupList } from './backups.js';
import { LANGUAGES, THEMES, choices, onChoice } from './choices.js';
import { copyList } from './copies.js';
import { counted, detail, overview, unchecked } from './deployments.js';
import { h, show } from './dom.js';
import { losses } from './findings.js';
import { followLanguage, followState, news, refreshHistory } from './news.js';
import { acceptedProblemsOf, badness, distinctProblemsOf, hasOutage, healthOf, isLoss, narrow, sign, switcher } from './parts.js';
import { listed, named, say, speak, time } from './words.js';

const LANGUAGE_NAMES = { en: h('span', { lang: 'en' }, 'English'), zh: h('span', { lang: 'zh-CN' }, '中文') };
const darkSystem = matchMedia('(prefers-color-scheme: dark)');
let shownName = null;
let announced = null;

function draw() {
    const chosen = choices();
    speak(chosen.lang);
    const root = document.documentElement;
    const theme = chosen.theme === 'auto' ? (darkSystem.matches ? 'dark' : 'light') : chosen.theme;
    const verdict = verdictOn(news.state);
    assign(root, 'lang', LANGUAGE_NAMES[chosen.lang].attributes.lang);
    assign(root.dataset, 'theme', theme);
    assign(document, 'title', `${verdict.words} · Lockstep`);
    show(document.getElementById('page'),
        bar(chosen),
        h('main', { class: news.lost && 'lost' },
            h('h1', { 'data-health': verdict.health }, sign(verdict.health), verdict.words),
            news.lost && lostNotice(),
            news.state && h('div', { class: 'facts', 'data-texts': news.lang }, facts(news.state, chosen))),
        footer(news.state));
    announce(verdict);
}

/** A screen reader may repeat what is set, even to the same value. */
function assign(target, name, value) {
    if (target[name] !== value) {
        target[name] = value;
    }
}

function verdictOn(state) {
    if (news.lost) {
        return { health: 'lost', words: say('lost.title') };
    }
    const subjects = state ? [...state.deployments, ...state.copies, ...state.backups] : [];
    if (subjects.length === 0) {
        return { health: 'waiting', words: say('all.waiting') };
    }
    if (state.health !== 'ok') {
        const problems = subjects.flatMap(distinctProblemsOf);
        const words = problems.length > 0 ? say('all.problems', { n: problems.length }) : say('all.troubled');
        const lossWords = subjects.some(hasOutage) ? listed(say('all.outage'), say('all.lost')) : say('all.lost');
        return { health: state.health, words: problems.some(isLoss) ? lossWords : words };
    }
    if (failingReceivers(state).length > 0) {
        return { health: 'warn', words: say('all.unheard') };
    }
    const health = ['waiting', 'copying', 'partial', 'accepted'].find(each => subjects.map(healthOf).includes(each));
    return { health: health ?? 'ok', words: say(`all.${health ?? 'well'}`, { n: subjects.flatMap(acceptedProblemsOf).length }) };
}

/** Tells a screen reader when the health of the whole changes, and nothing else. */
function announce({ health, words }) {
    if (announced !== null && announced !== health) {
        const grade = (health === 'warn' || health === 'error') && named('health', health);
        document.getElementById('announcement').textContent = listed(grade, words);
    }
    announced = news.state || news.lost ? health : null;
}

function bar(chosen) {
    return h('header', {},
        h('span', { class: 'brand' }, h('img', { src: 'icon.svg', alt: '', width: 20, height: 20 }), 'Lockstep'),
        switcher(say('bar.language'), 'lang', LANGUAGES, chosen.lang, each => LANGUAGE_NAMES[each]),
        switcher(say('bar.theme'), 'theme', THEMES, chosen.theme, each => say(`theme.${each}`)));
}

function lostNotice() {
    return h('p', { id: 'lost' },
        h('strong', {}, say(news.state ? 'lost.since' : 'lost.never', { time: time(news.heardAt) })),
        ' ',
        say(news.refused ? 'lost.refused' : 'lost.hint'));
}

function facts(state, chosen) {
    const { deployments, copies, backups } = state;
    const now = Date.parse(state.at);
    const deployment = toShow(deployments, chosen.deployment);
    const unknown = chosen.deployment !== null && chosen.deployment !== deployment?.name;
    const [copiesFirst, backupsFirst] = [copies, backups].map(([worst]) =>
        worst && badness(worst.health) > badness(deployments[0]?.health ?? 'ok'));
    shownName = deployment?.name;
    if (deployment) {
        refreshHistory(deployment, chosen.range, draw);
    }
    return [
        h('p', { key: 'counts', class: 'about' },
            deployments.length > 0 && h('span', {}, counted('all.deployments', deployments)),
            copies.length > 0 && h('a', { href: '#copies' }, counted('all.copies', copies)),
            backups.length > 0 && h('a', { href: '#backups' }, counted('all.backups', backups))),
        losses(deployments),
        unheard(state),
        unchecked(deployments),
        copiesFirst && copyList(copies),
        backupsFirst && backupList(backups, now),
        overview(deployments, deployment, now),
        unknown && h('p', { key: 'unknown', class: 'panel quiet unknown' }, say('deployment.unknown', { name: chosen.deployment })),
        deployment && detail(deployment, news.past, chosen, now),
        !copiesFirst && copyList(copies),
        !backupsFirst && backupList(backups, now),
        alarmList(state),
    ];
}

/** Without a choice the page turns to a deployment that is worse off, but not while the reader works in the present one. */
function toShow(deployments, name) {
    const worst = deployments.find(hasOutage) ?? deployments[0];
    const shown = deployments.find(each => each.name === shownName);
    const section = document.getElementById('deployment');
    const selection = getSelection();
    const inUse = section?.contains(document.activeElement) || (!selection.isCollapsed && section?.contains(selection.anchorNode));
    const isAsBad = shown && badness(shown.health) >= badness(worst.health) && (hasOutage(shown) || !hasOutage(worst));
    const stays = shown && (inUse || isAsBad);
    return deployments.find(each => each.name === name) ?? (stays ? shown : worst);
}

function footer(state) {
    return h('footer', {},
        h('p', {}, say('foot.times')),
        h('p', { class: 'about' },
            ['metrics', 'healthz', 'api/v1/state'].map(path => h('a', { href: path }, `/${path}`)),
            state && h('span', {}, `Lockstep ${state.version}`)));
}

onChoice(link => {
    followLanguage();
    draw();
    if (link?.dataset.leadsTo) {
        document.getElementById(link.dataset.leadsTo)?.focus();
    }
});
document.addEventListener('toggle', draw, true);
darkSystem.addEventListener('change', draw);
narrow.addEventListener('change', draw);
draw();
followState(draw);
