// The folders of `lockstep backup`: the last sound moment, its age, and how far back each reaches.

import { h } from './dom.js';
import { accepted, problems } from './findings.js';
import { badge, figure, healthOf } from './parts.js';
import { bytes, duration, number, say, time } from './words.js';

export function backupList(backups, now) {
    return backups.length > 0 && h('section', { key: 'backups', id: 'backups', class: 'part' },
        h('h2', {}, say('backups.title')),
        backups.map(backup => h('div', { key: backup.name, class: 'panel copy' },
            h('div', { class: 'title' }, h('h3', {}, backup.name), badge(healthOf(backup))),
            h('p', { class: 'about' },
                backup.deployment && h('span', {}, say('backup.of'), ' ', h('code', {}, backup.deployment)),
                h('span', {}, say('backup.in'), ' ', h('code', {}, backup.folder))),
            backup.deployment && h('dl', { class: 'figures' }, figures(backup, now)),
            problems(backup),
            accepted(backup))));
}

function figures(backup, now) {
    const moment = (key, at) => (at ? figure(key, say('backup.ago', { age: duration(now - Date.parse(at)) }), time(at)) : figure(key, say('backup.none')));
    return [
        moment('backup.latest', backup.latest),
        backup.upload && moment('backup.uploaded', backup.upload.reaches),
        moment('backup.oldest', backup.oldest),
        figure('backup.gaps', number(backup.gaps)),
        figure('backup.size', bytes(backup.bytes)),
    ];
}
