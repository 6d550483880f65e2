update lockstep_gate set version = 1, state = '0:ewjd8y0ko0339zanog01:27ffa8443edb6fe991e110ec4950a96dc20c1d96 near9998:2:0 near9999:ff0dfd8759bc3053ecaa7799:0';
insert into lockstep_alive values (1,2,1);
