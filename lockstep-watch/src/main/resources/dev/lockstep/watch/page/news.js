// Asks watch for the state and for the history, and knows whether the answers are still fresh.

import { choices } from './choices.js';

const STATE_MILLIS = 500;
const HIDDEN_MILLIS = 5000; // a hidden tab only keeps its title right
const HISTORY_MILLIS = 5000;
const PATIENCE_MILLIS = 4000;
const HICCUP_MILLIS = 2000;
const FRESH_MILLIS = 5000;
const FROZEN_MILLIS = 15_000;

/** A clock that was set back must not make old things look fresh. */
const ageOf = moment => Math.abs(Date.now() - moment);

export const news = {
    state: null,
    /** The language of the state's texts. */
    lang: null,
    /** When the newest state arrived, or else when the page was opened. */
    heardAt: Date.now(),
    /** Whether a newer state has followed the first. The first alone may be the last that a stalled watch made. */
    moving: false,
    /** Whether the state is too old to pass for the present. */
    lost: false,
    refused: false,
    past: { query: null, history: null, failed: false },
};

/** Whether the state is known to be of the present. After a device has slept it is not, though no request has failed yet. */
export const isFresh = () => news.moving && !news.lost && ageOf(news.heardAt) <= FRESH_MILLIS;

async function get(path, patience) {
    // Not relative to the page's own URL: fetch refuses one that holds a password.
    const url = new URL(path, location.origin + location.pathname);
    const response = await fetch(url, { headers: { 'X-Requested-With': 'fetch' }, signal: AbortSignal.timeout(patience) });
    if (!response.ok) {
        throw Object.assign(new Error(`${path}: ${response.status}`), { status: response.status });
    }
    return response.json();
}

let wake = () => {};

/** Asks for the state at once if its texts are in another language than the chosen one. */
export const followLanguage = () => news.lang !== choices().lang && wake();

/** Asks for the state for as long as the page is open, and calls back after each attempt. */
export async function followState(changed) {
    document.addEventListener('visibilitychange', () => {
        wake();
        changed();
    });
    // Only loading the page again makes the browser ask for another token.
    while (!news.refused) {
        let tolerated = FROZEN_MILLIS;
        try {
            const { lang } = choices();
            const state = await get(lang === 'en' ? 'api/v1/state' : `api/v1/state?lang=${lang}`, PATIENCE_MILLIS);
            news.heardAt = state.at === news.state?.at ? news.heardAt : Date.now();
            news.moving ||= news.state !== null && state.at !== news.state.at;
            news.state = state;
            news.lang = lang;
        } catch (error) {
            news.refused = error.status === 401;
            tolerated = HICCUP_MILLIS;
        }
        news.lost = news.refused || ageOf(news.heardAt) > tolerated;
        setTimeout(changed); // on its own, so that a failure to draw does not end the asking
        await new Promise(resolve => {
            wake = resolve;
            setTimeout(resolve, document.hidden ? HIDDEN_MILLIS : STATE_MILLIS);
        });
    }
}

/** Asks for the history of a deployment if the one at hand is another, is old, or lacks the newest event. */
export async function refreshHistory(deployment, range, changed) {
    const query = String(new URLSearchParams({ deployment: deployment.name, range }));
    if (query !== news.past.query) {
        // The picture of another range stays until the new one is there, so that the page does not jump.
        const history = news.past.name === deployment.name ? news.past.history : null;
        news.past = { query, name: deployment.name, history, failed: false, askedAt: 0 };
    }
    const past = news.past;
    const newest = deployment.events[0]?.at;
    if (past.asking || news.lost || document.hidden || (newest === past.newest && ageOf(past.askedAt) < HISTORY_MILLIS)) {
        return;
    }
    Object.assign(past, { asking: true, askedAt: Date.now(), newest });
    const history = await get(`api/v1/history?${query}`, 3 * PATIENCE_MILLIS).catch(() => null);
    Object.assign(past, { asking: false, failed: !history, history: history ?? past.history });
    changed();
}
