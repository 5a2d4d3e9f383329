-- Filters, masks and chosen keys.
create table people (id int primary key, email varchar(40) not null, name text, secret text, card varchar(12), pin varchar(70), bio text, photo bytea, amount numeric(8,2), born timestamp(3));
alter table people replica identity full; comment on column people.name is 'The full name';
create table ignored (id int primary key); create table partial (id int primary key, v int);
create schema hidden; create table hidden.people (id int primary key);
insert into people values (1, 'a@example.com', 'Ann', 's', '1234', '99', 'a long biography', '\x0102030405060708', 1.5, '2000-01-01'), (2, 'b@example.com', null, null, null, null, null, null, null, null);
insert into ignored values (1); insert into hidden.people values (1); insert into partial values (1, 1), (2, 2), (3, 3);
-- step
insert into ignored values (2); insert into hidden.people values (2); insert into partial values (4, 4);
update people set secret = 'only this' where id = 1;
update people set name = 'Bea', card = '5', pin = 'ü😀' where id = 2;
update people set email = 'c@example.com' where id = 2;
delete from people where id = 1;
