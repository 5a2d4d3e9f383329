-- Transactions of several changes, some of which share an LSN.
create table a (id int primary key, v text); create table b (id int primary key);
insert into a values (1, 'one');
-- step
insert into a values (2, 'two');
insert into a values (3, 'three'), (4, 'four'); update a set v = 'changed' where id = 1; delete from a where id = 2;
copy b from program 'seq 1 4'; insert into a values (5, 'five');
truncate a, b;
insert into b values (9);
