// Looks at the page as it is now: in both languages, at two widths, light and dark.

import axe from 'axe-core';

/** What is wrong with the looks. The check goes on, so that one run shows all of it. */
export const faults = [];

export async function open(browser, url) {
    const page = await browser.newPage({ viewport: { width: 1280, height: 900 }, locale: 'en-GB' });
    page.on('console', message => message.type() === 'error' && faults.push(`console: ${message.text()}`));
    page.on('pageerror', error => faults.push(`script: ${error.stack}`));
    await page.goto(url);
    return page;
}

/** Takes eight screenshots, and checks each view. A view changes by its links, so this works without watch too. */
export async function look(page, folder, state) {
    await page.evaluate(axe.source);
    for (const [lang, language] of [['zh', '中文'], ['en', 'English']]) {
        await page.getByRole('link', { name: language }).click();
        for (const width of [390, 1280]) {
            await page.setViewportSize({ width, height: 900 });
            for (const theme of ['dark', 'light']) {
                const name = `${state}-${lang}-${width}-${theme}`;
                await page.emulateMedia({ colorScheme: theme });
                await page.waitForSelector(`html[lang^=${lang}][data-theme=${theme}]`);
                await page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });
                faults.push(...(await page.evaluate(inspect)).map(fault => `${name}: ${fault}`));
            }
        }
    }
    console.log(`${state}: ${await page.textContent('h1')}`);
}

/** Runs in the browser. */
async function inspect() {
    const root = document.documentElement;
    const scroller = document.querySelector('.scroller');
    const { violations } = await window.axe.run({ resultTypes: ['violations'], preload: false });
    return [
        ...violations.filter(each => ['serious', 'critical'].includes(each.impact)).map(each => `${each.id} at ${each.nodes[0].html}`),
        root.scrollWidth > root.clientWidth && 'the page overflows sideways',
        scroller?.firstChild.getBoundingClientRect().right > scroller?.getBoundingClientRect().right + 1 && 'the newest end is hidden',
        document.body.innerText.match(/undefined|NaN|\[object|Invalid Date/)?.[0],
    ].filter(Boolean);
}
