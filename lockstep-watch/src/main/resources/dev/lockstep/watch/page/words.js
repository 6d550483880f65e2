// Says things in the reader's language: sentences from the two tables, and numbers, durations and times.

import en from './words-en.js';
import zh from './words-zh.js';

const LOCALES = { en: 'en-GB', zh: 'zh-CN' };
const CLOCK = { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' };
const DAY = { month: 'short', day: 'numeric' };
// Other first words may be names or settings, whose case matters.
const PLAIN_START =
    /^(a|all|cannot|every|it|its|member|no|periodic|primary|replica|sentinel|shard|slots?|sync job|the|there|they|this|watch|whether) /;
let chosen = null;
let formats;

export function speak(lang) {
    if (lang === chosen) {
        return;
    }
    chosen = lang;
    const times = options => new Intl.DateTimeFormat(LOCALES[lang], options);
    formats = {
        number: new Intl.NumberFormat(LOCALES[lang], { maximumFractionDigits: 1 }),
        second: times({ ...CLOCK, second: '2-digit' }),
        minute: times(CLOCK),
        day: times(DAY),
    };
}

export const inChinese = () => chosen === 'zh';

/** A sentence with its {blanks} filled in. "one|several" in a table are the forms for an n of 1, and for any other. */
export function say(key, blanks = {}) {
    const forms = (inChinese() ? zh : en)[key].split('|');
    const fill = (_, name) => (typeof blanks[name] === 'number' ? number(blanks[name]) : blanks[name] ?? '?');
    return (blanks.n === 1 ? forms[0] : forms.at(-1)).replace(/\{(\w+)}/g, fill);
}

/** The words for a value that the server names. One that this page does not know stays as it is. */
export function named(group, value, blanks) {
    return `${group}.${value}` in en ? say(`${group}.${value}`, blanks) : String(value);
}

/** Starts a text of watch with a capital. Watch has translated it already. */
export const prose = text => text.replace(PLAIN_START, word => word[0].toUpperCase() + word.slice(1));

/** Joins the parts that are there. */
export const listed = (...parts) => parts.filter(Boolean).join(' · ');

export const number = value => formats.number.format(value);

export function duration(millis) {
    const units = [['days', 86_400_000, 2], ['hours', 3_600_000, 2], ['minutes', 60_000, 2], ['seconds', 1000, 1]];
    const [unit, size] = units.find(([, each, least]) => millis >= each * least) ?? ['millis', 1];
    const n = Math.max(0, millis) / size;
    return say(`unit.${unit}`, { n: unit === 'seconds' && n < 20 ? n : Math.round(n) });
}

export function bytes(count) {
    const units = ['B', 'kB', 'MB', 'GB', 'TB'];
    const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, count)) / 3));
    return `${number(count / 1000 ** power)} ${units[power]}`;
}

/** A time on the browser's clock, with its day unless that is today. */
export function time(at) {
    const date = new Date(at);
    const today = date.toDateString() === new Date().toDateString();
    return `${today ? '' : `${formats.day.format(date)} `}${formats.second.format(date)}`;
}

/** Only the "second", "minute" or "day" of a time, for an axis. */
export const timePart = (at, part) => formats[part].format(at);
