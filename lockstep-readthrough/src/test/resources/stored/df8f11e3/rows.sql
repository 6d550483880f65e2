update lockstep_gate set version = 2, state = '0:etlxwx1z4fgzp12010d1:ff7e9100e55e6db2c19ef35cdcf70c8d63e9f382 near1007:etlxwx1z4fgzp12010d4:20 near9998:2:0 near9999:cf8a51e1292b4621d0141425:0';
insert into lockstep_alive values (1, 2, 1);
