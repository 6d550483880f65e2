-- What lockstep-readthrough needs in MySQL and MariaDB.
-- Take it as it is: as a migration of Flyway, as a sqlFile of Liquibase, or by the client of the database.
-- It may run again: it adds what is missing, and changes nothing else.

-- One row that says what counts in Redis.
create table if not exists lockstep_gate (
  id int primary key,
  version bigint not null,
  state mediumtext not null,
  changed datetime(6) not null
) engine = InnoDB;
insert ignore into lockstep_gate (id, version, state, changed) values (1, 0, '', utc_timestamp(6));

-- In memory on purpose. A crash or a failover, which may take back commits, takes away its row as well,
-- and then nothing counts that was in Redis before.
-- After a restore from a backup, empty this table by hand.
create table if not exists lockstep_alive (
  id int primary key,
  server bigint not null,
  since bigint not null
) engine = memory;

-- The locks of writers: the ids 0 to 1023. These rows never change, and none may be missing.
create table if not exists lockstep_lock (
  id int primary key
) engine = InnoDB;
insert ignore into lockstep_lock (id)
with recursive part (n) as (select 0 union all select n + 1 from part where n < 31)
select high.n * 32 + low.n from part high cross join part low;

-- A user of the application who has no rights on the whole schema needs:
-- grant select, update on lockstep_gate to ...
-- grant select, insert, delete on lockstep_alive to ...
-- grant select, update on lockstep_lock to ...
