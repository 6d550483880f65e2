// Figures over time, for the picture: the worst lag, and a line for each primary's keys, memory and writes.

import { h } from './dom.js';
import { bytes, duration, inChinese, number, say } from './words.js';

/** A full height stands for at least `least`: a few milliseconds or writes must not look like a mountain. */
const MEASURES = [
    { name: 'keys', column: 'keys', least: 10, words: number },
    { name: 'memory', column: 'usedBytes', limit: 'maxBytes', least: 1, words: bytes },
    { name: 'writes', column: 'writesPerSecond', least: 10, words: number },
];
const LEAST_LAG = 100;
/** More lines than these are drawn faintly, or together they would look like the bar of a primary. */
const FEW = 10;

/** A hundred shards have 100,000 points, and the page is drawn twice a second. So each history's lines are made once. */
const made = new WeakMap();

const highest = values => values.reduce((most, value) => Math.max(most, value), -1);

/**
 * @param shard the only shard to show, if one is chosen
 * @returns for each curve its name, its highest value with the time, and its drawing
 */
export function curves(history, axis, shard) {
    const choice = `${inChinese()} ${shard}`;
    if (made.get(history)?.choice !== choice) {
        const data = history.data.filter(each => shard === null || each.shard === shard).map(each => inSteps(each, history));
        const lag = { at: history.lag.map(point => Date.parse(point.at)), millis: history.lag.map(point => point.millis) };
        const all = [
            ...MEASURES.map(measure => curve(measure, data, axis, history.stepMillis)),
            shard === null && curve({ name: 'lag', column: 'millis', least: LEAST_LAG, words: duration }, [lag], axis, history.stepMillis),
        ];
        made.set(history, { choice, curves: all.filter(Boolean) });
    }
    return made.get(history).curves;
}

/**
 * A row of the data has the end of its step, and is drawn from the beginning. In a step with a loss it is drawn from the loss: keys that
 * fall before their flag would point to another cause.
 */
function inSteps(series, { stepMillis, events }) {
    const losses = events.filter(event => event.kind === 'data-lost' && event.shard === series.shard).map(event => Date.parse(event.at));
    const at = series.at.map(end => (Math.ceil(end / stepMillis) - 1) * stepMillis);
    return { ...series, at, from: at.map(begin => losses.findLast(loss => loss >= begin && loss < begin + stepMillis) ?? begin) };
}

function curve({ name, column, limit, least, words }, series, axis, step) {
    const peak = highest(series.map(each => highest(each[column])));
    if (peak < 0) {
        return null;
    }
    const most = limit ? highest(series.map(each => highest(each[limit]))) : 0;
    const top = Math.max(least, peak, most);
    const path = (values, lowest) => series.flatMap(each => stretches(each, each[values], lowest, step, axis, top));
    const lines = path(column, 0);
    const leader = series.find(each => each[column].includes(peak));
    return {
        name,
        title: say(`curve.${name}`),
        peak: words(peak),
        peakAt: leader.at[leader[column].indexOf(peak)],
        lines: series.length,
        limit: most > 0 && words(most),
        drawing: h('svg', { class: 'curve', viewBox: '0 0 100 100', preserveAspectRatio: 'none' },
            series.length === 1 && h('path', { class: 'area', d: lines.map(({ d, left }) => `${d}V100H${left}Z`).join('') }),
            most > 0 && h('path', { class: 'limit', d: path(limit, 1).map(({ d }) => d).join('') }),
            h('path', { class: series.length > FEW ? 'line faint' : 'line', d: lines.map(({ d }) => d).join('') })),
    };
}

/** A stair for each stretch of steps that have a value. A time without one stays empty, since it is not known to be 0. */
function stretches({ at: times, from = times }, values, lowest, step, axis, top) {
    const x = at => axis.x(at).toFixed(2);
    const all = [];
    let end = -Infinity;
    times.forEach((at, index) => {
        if (values[index] >= lowest) {
            const y = (97 - (90 * values[index]) / top).toFixed(1);
            // Watch looks once a second, so a step of a second is skipped now and then.
            if (at - end > (step > 1000 ? 0 : step)) {
                all.push({ left: x(from[index]), d: `M${x(from[index])} ${y}` });
            }
            end = at + step;
            all.at(-1).d += `${from[index] > at ? `H${x(from[index])}` : ''}V${y}H${x(end)}`;
        }
    });
    return all;
}
