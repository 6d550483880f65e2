update lockstep_gate set version = 1, state = '0:9j7rj997z5h956u8yvr1:69d97be3c113603a5f363e69bcffd8ee18da5113 near9998:2:0 near9999:19d6f1bfc01dfe7b70a766e3:0';
insert into lockstep_alive values (1, 2, 1);
