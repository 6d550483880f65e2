// Findings: what is wrong, what it costs, and the lines that mend it.

import chinese from './codes-zh.js';
import { fold, h } from './dom.js';
import { badge, problemsOf } from './parts.js';
import { inChinese, named, say, time } from './words.js';

// The doctor gives each command a line of its own, and turns one that loses data into a comment.
const SHELL_LINE = /^(#|(redis-cli|lockstep|sleep|sh|curl|systemctl|journalctl) )|redis-cli -h /;
// Other first words may be names or settings, whose case matters.
const PLAIN_START = /^(all|every|it|its|no|primary|replica|sentinel|the|there|they|whether) /;
const COPIED_MILLIS = 2000;

/** The warnings and errors of a deployment, a copy or a backup. */
export function problems(subject) {
    const found = problemsOf(subject);
    return found.length > 0 && grouped(found);
}

export function notes(subject) {
    const found = subject.findings.filter(finding => finding.severity === 'note');
    return found.length > 0 && fold('notes', say('findings.notes', { n: found.length }), () => grouped(found));
}

/** The headline of a finding. */
export function headline(finding) {
    return translation(finding)?.[0] ?? english('span', sentence(finding.seen));
}

/** One mistake in a hundred shards must not bury the next, so only the first finding of a kind is unfolded. */
function grouped(findings) {
    const kinds = new Map();
    for (const finding of findings) {
        const kind = `${finding.severity} ${finding.code}`;
        kinds.set(kind, [...(kinds.get(kind) ?? []), finding]);
    }
    return h('ul', { key: 'findings', class: 'findings' }, [...kinds.values()].map(([first, ...others]) =>
        h('li', { key: first.code, class: 'panel', 'data-health': first.severity, 'data-code': first.code },
            view(first),
            others.length > 0 && fold('alike', say('findings.alike', { n: others.length }), () => others.map(view)))));
}

function view(finding) {
    const translated = translation(finding);
    const row = (key, ...content) => h('div', { key }, h('dt', {}, say(key)), h('dd', {}, content));
    return h('div', { key: finding.where, class: 'finding' },
        h('p', { class: 'headline' }, badge(finding.severity), h('strong', {}, headline(finding))),
        h('p', { class: 'about' },
            !/^copy-|backup/.test(finding.code) && h('span', {}, place(finding)), // these findings are under their name
            finding.since && h('span', {}, say('finding.since', { time: time(finding.since) })),
            h('code', {}, finding.code)),
        h('dl', {},
            finding.matters && row('finding.cost', translated?.[1] ?? english('p', finding.matters)),
            translated && row('finding.detail', english('p', sentence(finding.seen)), english('p', finding.matters)),
            finding.cure && row('finding.cure', cure(finding.cure))));
}

const translation = finding => (inChinese() ? chinese[finding.code] : null);
const english = (tag, text) => h(tag, { lang: 'en' }, text);
const sentence = text => text.replace(PLAIN_START, word => word[0].toUpperCase() + word.slice(1));

function place({ where, server, shard }) {
    return inChinese() ? server ?? (shard ? say('shard.name', { name: shard }) : named('where', where)) : where;
}

function cure(text) {
    const parts = [];
    for (const line of text.split('\n').filter(Boolean)) {
        const shell = SHELL_LINE.test(line);
        if (shell && parts.at(-1)?.shell) {
            parts.at(-1).text += `\n${line}`;
        } else {
            parts.push({ shell, text: line });
        }
    }
    return parts.map(part => (part.shell ? shellLines(part.text) : english('p', part.text)));
}

function shellLines(text) {
    return h('div', { class: 'shell' },
        h('pre', { lang: 'en' }, h('code', {}, text)),
        h('button', { type: 'button', onclick: event => copy(event.currentTarget, text) },
            ['copy', 'copied', 'selected'].map(word => h('span', { class: word }, say(`shell.${word}`)))));
}

async function copy(button, text) {
    let copied = true;
    try {
        await navigator.clipboard.writeText(text);
    } catch {
        // Browsers offer the clipboard only to localhost and HTTPS.
        getSelection().selectAllChildren(button.previousSibling);
        copied = document.execCommand('copy');
    }
    button.dataset.done = copied ? 'copied' : 'selected';
    setTimeout(() => delete button.dataset.done, COPIED_MILLIS);
}
