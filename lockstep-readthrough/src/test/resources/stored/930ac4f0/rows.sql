update lockstep_gate set version = 1, state = '0:bwe6f0rm8vje5vjnghv1:fe0906836b740fff82254df1c20ad1bbfd8439f5 near9998:2:0 near9999:bbd9a859805ee14c07f0d21c:0';
insert into lockstep_alive values (1,2,1);
