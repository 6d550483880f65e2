// Translates the sentences that watch makes in English, and keeps their figures and names. A sentence that is not known stays as it is.
//
// A catalogue has each English template on a line, and its translation indented below. The English has {} for each blank, and the
// translation {1}, {2} and so on. What fills a blank is translated in turn, so a template may be a part of a sentence.
// PageSentencesTest compares the catalogues with the Java sources. A template after "+ " is not there, but is put together from parts.

import doctor from './zh-doctor.js';
import sentinels from './zh-sentinels.js';
import sources from './zh-sources.js';
import watch from './zh-watch.js';

const MOST_REMEMBERED = 20_000;
/** How many clauses a template may have where it stands first in a list. */
const MOST_CLAUSES = 5;
const MARKS = { '.': '。', ':': '：', ';': '；', ',': '，', '': '' };
/** Each entry of a list of servers counts as a sentence, or a list of 200 would take seconds. */
const BETWEEN_SENTENCES = /(?<=\.) |(?<=;) (?=\w+ \S+:\d+: )/;
/** The error of a server, such as "NOPERM this user has no permissions", or an argument in quotes. */
const VERBATIM = /^[A-Z]{3,} |^'.*'$/;

const remembered = new Map();
let templates;

export function toChinese(text) {
    templates ??= [...[doctor, sentinels, sources, watch].join('').matchAll(/^(?:\+ )?(\S.*)\n +(.+)/gm)]
        .map(([, english, chinese]) => template(english, chinese))
        .sort((a, b) => b.weight - a.weight);
    if (remembered.size > MOST_REMEMBERED) {
        remembered.clear();
    }
    return text.split('\n').map(line => line.split(BETWEEN_SENTENCES).map(sentence).join('').trimEnd()).join('\n');
}

function sentence(text) {
    const [, body, end] = text.match(/^(.*?)([.:;]?)$/s);
    const chinese = translated(body);
    return chinese === null || chinese === body ? `${text} ` : chinese + MARKS[end];
}

/** A blank at an end takes in further clauses only if the translation has it at the same end, where they keep their place. */
function template(english, chinese) {
    const parts = english.split('{}');
    const blank = n => {
        const moves = (n === 1 && parts[0] === '' && !chinese.startsWith('{1}'))
            || (n === parts.length - 1 && parts[n] === '' && !chinese.endsWith(`{${n}}`));
        return moves ? '((?:(?![:;] ).)*?)' : '(.*?)';
    };
    const pattern = parts.map((part, n) => (n > 0 ? blank(n) : '') + part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('');
    const fixed = parts.join('');
    return { parts, chinese, pattern: new RegExp(`^${pattern}$`), weight: fixed.length, short: fixed.match(/\w+/g).length < 3 };
}

/** Of all ways to read a text, the first that leaves the least English. Null for prose that is not known. */
function translated(text) {
    if (!remembered.has(text)) {
        let best = null;
        for (const reading of readings(text)) {
            best = best === null || englishIn(reading) < englishIn(best) ? reading : best;
            if (englishIn(best) === 0) {
                break;
            }
        }
        remembered.set(text, best ?? (VERBATIM.test(text) || englishIn(text) === 0 ? text : null));
    }
    return remembered.get(text);
}

const englishIn = text => text.match(/[a-z]{2} (?=[a-z]{2})/gi)?.length ?? 0;
const asFarAsKnown = text => translated(text) ?? text;

/** The text by each template that fits, and then as two clauses. */
function* readings(text) {
    const verbatim = VERBATIM.test(text);
    for (const { parts, pattern, chinese, short } of templates) {
        const blanks = !(short && verbatim) && parts.every(part => text.includes(part)) && text.match(pattern)?.slice(1);
        // A short template such as "{} and {}" fits much that it does not mean, so it counts only if its blanks are known too.
        if (blanks && !(short && blanks.map(translated).includes(null))) {
            yield tidy(chinese.replace(/\{(\d)}/g, (_, n) => asFarAsKnown(blanks[n - 1])));
        }
    }
    for (const { 0: joint, index } of verbatim ? [] : [...text.matchAll(/[;:,] /g)].slice(0, MOST_CLAUSES)) {
        const clauses = [text.slice(0, index), text.slice(index + joint.length)];
        if (clauses.some(clause => asFarAsKnown(clause) !== clause)) {
            yield clauses.map(asFarAsKnown).join(MARKS[joint[0]]);
        }
    }
}

/** A blank has spaces around it, for a name or a figure. Between Chinese characters they go. */
const tidy = text => text.replace(/(?<=\p{sc=Han}) +(?=\p{sc=Han})| +(?=[，。：；（）])|(?<=[，。：；（）]) +/gu, '').trim();
