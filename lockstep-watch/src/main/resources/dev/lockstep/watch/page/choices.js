// What the reader has chosen. It is all in the URL, so that a colleague who gets the address sees the same.

export const RANGES = ['5m', '1h', '24h', '7d'];
export const LANGUAGES = ['en', 'zh'];
export const THEMES = ['auto', 'light', 'dark'];

export function choices() {
    const query = new URLSearchParams(location.search);
    const oneOf = (name, known, usual) => known.find(each => each === query.get(name)?.toLowerCase()) ?? usual;
    const preferred = navigator.languages.map(tag => tag.split('-')[0]).find(each => LANGUAGES.includes(each));
    return {
        deployment: query.get('deployment'),
        shard: query.get('shard') || null,
        range: oneOf('range', RANGES, '1h'),
        lang: oneOf('lang', LANGUAGES, preferred ?? 'en'),
        theme: oneOf('theme', THEMES, 'auto'),
    };
}

/** The relative URL of this page with other choices. */
export function linkTo(changes) {
    const all = Object.entries({ ...Object.fromEntries(new URLSearchParams(location.search)), ...changes });
    return `?${new URLSearchParams(all.filter(([, value]) => value))}`;
}

/** Makes choices for which there is no link. */
export function choose(changes) {
    history.pushState(null, '', linkTo(changes));
    dispatchEvent(new PopStateEvent('popstate'));
}

/** Calls back when a choice changes. A link to other choices does not load the page again. */
export function onChoice(changed) {
    addEventListener('popstate', () => changed(null));
    addEventListener('click', event => {
        const link = event.target.closest('a[href^="?"]');
        if (link && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey) {
            event.preventDefault();
            history.pushState(null, '', link.getAttribute('href'));
            changed(link);
        }
    });
}
