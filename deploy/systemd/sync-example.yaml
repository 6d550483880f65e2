# The keys are the options of `lockstep sync --help`. Passwords go into sync-NAME.env beside this file, which only root may read:
# LOCKSTEP_SOURCE_AUTH=... and LOCKSTEP_TARGET_AUTH=...
from: 'redis-sentinel://source.example:26379#mymaster'
to: 'redis://target.example:6379'
listen: 9641
verify-every: 6h
# exclude: ['session:*', 'cache:*']
