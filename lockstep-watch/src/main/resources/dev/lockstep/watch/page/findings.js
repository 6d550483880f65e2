// Findings: what is wrong, what it costs, and the lines that mend it.

import { fold, h } from './dom.js';
import { acceptedOf, badge, findingsOf, firstAndFolded, groupedBy, isLoss, labelOf, narrow, problemsOf } from './parts.js';
import { listed, prose, say, time } from './words.js';

// The doctor gives each command a line of its own, and puts "# " before one that is for the reader to decide.
const SHELL_LINE = /^(# |redis-cli |REDISCLI_AUTH=|lockstep |for i in )/;
// ShellText escapes such a command if a shell could act on a part of it despite the "#".
const ESCAPED = '# eval ';
const OPTION = /(--accept (?:'.*'|[\w=-]+))/;
const COPIED_MILLIS = 2000;
const UNFOLDED_ON_A_PHONE = 1;

/** The warnings and errors of a deployment, a copy or a backup. Lost data is not among them, since it has the top of the page. */
export function problems(subject) {
    const kinds = kindsOf(problemsOf(subject).filter(finding => !isLoss(finding)));
    const unfolded = narrow.matches ? UNFOLDED_ON_A_PHONE : kinds.length;
    return kinds.length > 0 && firstAndFolded(kinds, unfolded, cards, others => say('findings.more', { n: others.flat().length }));
}

/** The lost data of all deployments, whichever of them is shown. */
export function losses(deployments) {
    const heading = (deployment, { shard, since }) =>
        listed(deployment.name, deployment.kind === 'cluster' && labelOf(deployment, shard), time(since));
    const lost = deployments
        .map(deployment => deployment.findings.filter(isLoss).map(finding => ({ ...finding, heading: heading(deployment, finding) })))
        .filter(own => own.length > 0);
    return lost.length > 0 && h('div', { key: 'losses', id: 'losses' }, cards(lost));
}

export function notes(subject) {
    const found = findingsOf(subject).filter(finding => finding.severity === 'note');
    return found.length > 0 && fold('notes', say('findings.notes', { n: found.length }), () => cards(kindsOf(found)));
}

export function accepted(subject) {
    const found = acceptedOf(subject).map(({ finding, until }) => ({ ...finding, accepted: true, until }));
    return found.length > 0 && h('div', { key: 'accepted', class: 'accepted' }, cards(kindsOf(found)));
}

/** What was seen, up to the end of its first statement and without the reasons that follow. */
export const point = finding => prose(finding.seen).split(/[:;.] |[：；。\n]/)[0];

const kindsOf = findings => groupedBy(findings, finding => `${finding.severity} ${finding.code} ${finding.until}`);

/** One mistake in a hundred shards must not bury the next, so only the first finding of a kind is unfolded. */
function cards(kinds) {
    return h('ul', { key: 'findings', class: 'findings' }, kinds.map(([first, ...others]) =>
        h('li', { key: first.code, class: 'panel', 'data-health': toneOf(first), 'data-code': first.code },
            view(first),
            others.length > 0 && fold('alike', say('findings.alike', { n: others.length }), () => others.map(view)))));
}

const toneOf = finding => (finding.accepted ? 'muted' : finding.severity);

/** On a phone, and for an accepted finding, all but the headline is folded. */
function view(finding) {
    const row = (key, content) => h('div', { key }, h('dt', {}, say(key)), h('dd', {}, content));
    const underItsName = finding.heading || /^copy-|backup/.test(finding.code);
    const rest = () => [
        h('p', { class: 'about' },
            !underItsName && h('span', {}, finding.where),
            !finding.heading && h('span', {}, say('finding.since', { time: time(finding.since) })),
            h('code', {}, finding.code)),
        h('dl', {},
            finding.matters && row('finding.cost', h('p', {}, prose(finding.matters))),
            finding.cure && row('finding.cure', cure(finding.cure))),
    ];
    const end = finding.until ? say('accepted.until', { time: time(finding.until) }) : say('accepted.always');
    return h('div', { key: finding.where, class: 'finding' },
        h('p', { class: 'headline' },
            finding.accepted ? h('span', { class: 'badge' }, end) : badge(finding.severity),
            h('strong', {}, finding.heading && h('span', {}, finding.heading), prose(finding.seen))),
        narrow.matches || finding.accepted ? fold('rest', say('finding.rest'), rest) : rest());
}

/** The first line of a fix is a summary, and the steps are folded below it. */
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
    const shown = part => (part.shell ? shellLines(part.text) : sentences(part.text));
    const [summary, ...steps] = parts;
    return [summary && shown(summary), steps.length > 0 && fold('steps', say('finding.steps'), () => steps.map(shown))];
}

const sentences = text => h('p', {}, prose(text).split(OPTION).map((piece, n) => (n % 2 ? h('code', {}, piece) : piece)));

const readable = line => (line.startsWith(ESCAPED) ? `# ${line.slice(ESCAPED.length).replace(/\\(.)/g, '$1')}` : line);

/** Shows the commands without their escapes, but copies them with, so that pasting runs none that is commented out. */
function shellLines(text) {
    const lines = text.split('\n');
    const whole = part => part.startsWith('# ')
        ? lines.find(line => readable(line) === part) ?? lines.find(line => readable(line).startsWith(part))
        : null;
    const oncopy = event => {
        const selected = String(getSelection()).split('\n');
        const safe = selected.map(part => whole(part) ?? part);
        event.clipboardData.setData('text/plain', safe.join('\n'));
        event.preventDefault();
    };
    return h('div', { class: 'shell', oncopy },
        h('pre', { lang: 'en' }, h('code', {}, lines.map(readable).join('\n'))),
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
