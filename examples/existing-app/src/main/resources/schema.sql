create table if not exists product (id int primary key, price int not null);
insert into product values (17, 100) on conflict do nothing;
