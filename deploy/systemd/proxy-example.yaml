# The keys are the options of `lockstep proxy --help`. Passwords go into proxy-NAME.env beside this file, which only root may read:
# REDISCLI_AUTH=... and REDIS_SENTINEL_PASSWORD=...
deployment: 'redis-sentinel://sentinel.example:26379#mymaster'
port: 6379
listen: 9642
