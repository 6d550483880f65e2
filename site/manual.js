// The manual's Markdown files in the repository, and where each belongs on the site.
import { readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("..", import.meta.url));
export const BASE = (process.env.SITE_BASE ?? "").replace(/\/?$/, "/");

/** The site's path of each page and image, by its path in the repository. */
export const ROUTES = new Map([
    ...readdirSync(join(ROOT, "docs"), { recursive: true })
        .map((file) => file.replaceAll("\\", "/"))
        .filter((file) => /(\/.*\.md|\.svg|\.png)$/.test(file))
        .map((file) => [`docs/${file}`, file.replace("README.md", "index.md")]),
    ["README.md", "index.md"],
    ["README.zh-CN.md", "zh-CN/index.md"],
    ["docs/README.md", "contents.md"],
    ["docs/zh-CN/README.md", "zh-CN/contents.md"],
    ...["ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"].map((file) => [file, file.toLowerCase()]),
]);

export function read(file) {
    return readFileSync(join(ROOT, file), "utf8");
}

/** The path in the repository to which a relative link of a page leads. */
export function resolve(page, link) {
    return posix.join(posix.dirname(page), link);
}

/** The navigation, from an index page: each second-level heading is a group, and each list item begins with the link to a page. */
export function sidebar(index) {
    return read(index)
        .split(/^## /m)
        .slice(1)
        .map((section) => ({
            text: section.split("\n")[0],
            collapsed: !section.includes("](guides/"),
            items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, link]) => ({
                text: text.replaceAll("`", ""),
                link: `/${ROUTES.get(resolve(index, link))}`,
            })),
        }));
}
