// Describes elements, and changes the document to match. It touches only what differs, so that focus, selection, scroll positions and
// open details survive an update. A string always becomes a text node or an attribute's value, never markup.

const SVG = 'http://www.w3.org/2000/svg';
const descriptions = new WeakMap();

/** Describes an element. The attribute "key" tells it from its siblings; null and false stand for no attribute, or no child. */
export function h(tag, { key, ...attributes }, ...children) {
    return { tag, key, attributes, children };
}

/** Describes details whose content is only built while they are open: a large cluster has thousands of folded elements. */
export function fold(key, summary, content) {
    return { ...h('details', { key }, h('summary', {}, summary)), content };
}

/** Makes the children of an element those that are described. */
export function show(parent, ...children) {
    const focused = document.activeElement;
    updateChildren(parent, children);
    if (focused !== document.activeElement && focused?.isConnected) {
        focused.focus({ preventScroll: true }); // a browser takes the focus from an element that moves
    }
}

function updateChildren(parent, children) {
    const wanted = identified(children);
    const present = new Map();
    for (const node of [...parent.childNodes]) {
        const id = descriptions.get(node)?.id;
        if (wanted.has(id)) {
            present.set(id, node);
        } else {
            node.remove();
        }
    }
    let next = parent.firstChild;
    for (const [id, child] of wanted) {
        const node = present.get(id) ?? create(parent, child);
        if (child.tag) {
            updateElement(node, child);
        } else {
            updateText(node, child);
        }
        descriptions.set(node, { id, attributes: child.attributes });
        if (node === next) {
            next = node.nextSibling;
        } else {
            parent.insertBefore(node, next);
        }
    }
}

/** The children by an id that stays the same while others come and go. */
function identified(children) {
    const byId = new Map();
    const counts = new Map();
    for (const child of children.flat(Infinity).filter(each => each || each === 0)) {
        const kind = child.tag ? `${child.tag} ${child.key ?? ''}` : 'text';
        counts.set(kind, (counts.get(kind) ?? 0) + 1);
        byId.set(`${counts.get(kind)} ${kind}`, child.tag ? child : String(child));
    }
    return byId;
}

function create(parent, child) {
    if (!child.tag) {
        return document.createTextNode('');
    }
    return document.createElementNS(child.tag === 'svg' ? SVG : parent.namespaceURI, child.tag);
}

function updateElement(element, { attributes, children, content }) {
    const before = descriptions.get(element)?.attributes ?? {};
    for (const name of Object.keys({ ...before, ...attributes })) {
        const value = attributes[name] ?? false;
        // An option that the reader has used no longer follows its attribute.
        if (typeof value === 'function' || (name === 'selected' && value !== before[name])) {
            element[name] = value;
        } else if (value === false) {
            element.removeAttribute(name);
        } else if (value !== before[name]) {
            element.setAttribute(name, value);
        }
    }
    updateChildren(element, [children, element.open && content?.()]);
}

/** Replaces only the part that differs, which keeps a selection in the rest of a sentence whose figure changes. */
function updateText(node, text) {
    const old = node.data;
    if (old === text) {
        return;
    }
    const shorter = Math.min(old.length, text.length);
    let start = 0;
    let end = 0;
    while (start < shorter && old[start] === text[start]) {
        start++;
    }
    while (start + end < shorter && old.at(-1 - end) === text.at(-1 - end)) {
        end++;
    }
    node.replaceData(start, old.length - start - end, text.slice(start, text.length - end));
}
