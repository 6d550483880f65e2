# The keys are the options of `lockstep watch --help`. A password for all deployments goes into watch.env beside this file, which only
# root may read: REDISCLI_AUTH=...
deployments:
  - 'shop=redis-sentinel://source.example:26379#mymaster'
copy:
  - 'standby=http://127.0.0.1:9641'
listen: 9640
# The URL of a receiver is a secret, so it goes into watch.env, too: SLACK_URL=https://...
# alarm: ['slack=env:SLACK_URL']
# With the drop-in watch-backup.conf:
# backup: ['nightly=/var/lib/lockstep-backup-nightly']
