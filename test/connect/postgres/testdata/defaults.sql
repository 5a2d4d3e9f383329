-- Defaults in schemas, and the values of required columns in a delete that has only the key.
create type mood as enum ('sad', 'ok');
create domain positive as int default 3;
create domain required as text not null;
create table defaults (id serial primary key, big bigserial, ident int generated always as identity, i int default -5, i8 bigint not null default 9000000000, expr int default 1 + 2, f float8 default 1.5, n numeric(8,2) default 1.5, nv numeric default 2.5, b bool not null default true, t text default 'it''s', v varchar(5) not null default 'x', vn varchar(5) default null, fn text default md5('a'), c char(3) default 'ab', j jsonb default '{"a": 1}', u uuid default 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', ug uuid default md5('a')::uuid, d date default '2020-01-02', dn date default current_date, tm time default '01:02:03', ts timestamp default '2020-01-02 03:04:05.678', tn timestamp not null default now(), tz timestamptz default '2020-01-02 03:04:05+02', tzn timestamptz not null default current_timestamp, iv interval default '1 hour', e mood default 'ok', bits bit(3) default '101', bit1 bit default '1', bin bytea default '\x01', arr int[] default '{1}', m money default 1, ip inet default '10.0.0.1', dom positive, dom2 positive default 4, req required default 'r');
create table required_columns (id int primary key, i2 smallint not null, i8 bigint not null, f4 real not null, f8 float8 not null, n numeric(5,2) not null, nv numeric not null, m money not null, b bool not null, t text not null, j jsonb not null, u uuid not null, bin bytea not null, d date not null, tm time not null, tz timetz not null, ts timestamp not null, tsz timestamptz not null, iv interval not null, e mood not null, arr int[] not null, bits bit(9) not null, p point not null);
insert into defaults (dn, tn, tzn) values ('2021-01-01', '2021-01-01', '2021-01-01 00:00+00');
insert into required_columns values (1, 1, 1, 1, 1, 1, 1, 1, true, 't', '1', md5('a')::uuid, 'b', '2020-01-01', '01:00', '01:00+00', '2020-01-01', '2020-01-01 00:00+00', '1 day', 'ok', '{1}', '100000001', '(1,1)');
-- step
insert into defaults (dn, tn, tzn, i, t) values ('2021-01-01', '2021-01-01', '2021-01-01 00:00+00', null, null);
delete from defaults where id = 1;
delete from required_columns;
