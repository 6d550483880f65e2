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
const WORDS = /(?<!\S)[A-Za-z][a-z]+(?![^\s,;:])/g;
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
    const chinese = translated(body).text;
    return chinese === body ? `${text} ` : chinese + MARKS[end];
}

/**
 * A blank takes in further clauses only where they keep their place: at an end that is an end of the translation too, or right behind a
 * word, where Java appends remarks. The loose pattern is for names that have a semicolon themselves.
 */
function template(english, chinese) {
    const parts = english.split('{}');
    const blank = (n, inner) => {
        const first = n === 1 && parts[0] === '';
        const last = n === parts.length - 1 && parts[n] === '';
        if ((first && chinese.startsWith('{1}')) || (last && chinese.endsWith(`{${n}}`)) || /\w$/.test(parts[n - 1])) {
            return '(.*?)';
        }
        return first || last ? '((?:(?![:;] | and ).)*?)' : inner;
    };
    const escaped = parts.map(part => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
    const pattern = inner => new RegExp(`^${escaped.map((part, n) => (n > 0 ? blank(n, inner) : '') + part).join('')}$`);
    const fixed = parts.join('');
    const short = (fixed.match(/\w+/g) ?? []).length < 3;
    return { parts, chinese, strict: pattern('((?:(?!; ).)*?)'), loose: pattern('(.*?)'), weight: fixed.length, short };
}

/** Of all ways to read a text, the first that leaves the fewest English words. A single word may be a name. */
function translated(text) {
    if (!remembered.has(text)) {
        const verbatim = VERBATIM.test(text);
        const asItIs = { text, left: verbatim || !text.includes(' ') ? 0 : text.match(WORDS)?.length ?? 0 };
        let best = null;
        for (const reading of readings(text, verbatim)) {
            best = best === null || reading.left < best.left ? reading : best;
            if (best.left === 0) {
                break;
            }
        }
        remembered.set(text, best ?? asItIs);
    }
    return remembered.get(text);
}

const leftIn = pieces => pieces.reduce((sum, piece) => sum + piece.left, 0);

function* readings(text, verbatim) {
    const fitting = templates.filter(({ parts, short }) => !(short && verbatim) && parts.every(part => text.includes(part)));
    yield* byTemplates(text, fitting, 'strict');
    for (const { 0: joint, index } of verbatim ? [] : [...text.matchAll(/[;:,] /g)].slice(0, MOST_CLAUSES)) {
        const clauses = [text.slice(0, index), text.slice(index + joint.length)].map(translated);
        if (clauses[0].text + joint + clauses[1].text !== text) {
            yield { text: clauses[0].text + MARKS[joint[0]] + clauses[1].text, left: leftIn(clauses) };
        }
    }
    yield* byTemplates(text, fitting.filter(each => !each.short), 'loose');
}

function* byTemplates(text, fitting, kind) {
    for (const { parts, [kind]: pattern, chinese, short } of fitting) {
        const blanks = text.match(pattern)?.slice(1).map(translated);
        // A short template such as "{} and {}" fits much that it does not mean, so only a quotation in it may be unknown.
        if (blanks && !(short && blanks.some((blank, n) => blank.left > 0 && !parts[n].endsWith(': ')))) {
            yield { text: tidy(chinese.replace(/\{(\d)}/g, (_, n) => blanks[n - 1].text)), left: leftIn(blanks) };
        }
    }
}

/** A blank has spaces around it, for a name or a figure. Between Chinese characters they go. */
const tidy = text => text.replace(/(?<=\p{sc=Han}) +(?=\p{sc=Han})| +(?=[，。：；（）])|(?<=[，。：；（）]) +/gu, '').trim();
