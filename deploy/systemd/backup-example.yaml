# The keys are the options of `lockstep backup --help`. The password goes into backup-NAME.env beside this file, which only root may read:
# LOCKSTEP_SOURCE_AUTH=...
from: 'redis-sentinel://source.example:26379#mymaster'
# The unit's state directory. For another folder, make a user lockstep-backup who owns it, and add it to the unit as ReadWritePaths.
dir: .
keep: 7d
