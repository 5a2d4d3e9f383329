-- Updates, key changes, replica identities, TOAST, truncation, messages and schema changes.
create extension hstore;
create type mood as enum ('sad', 'ok');
create table plain (id int primary key, name text not null, note text);
create table whole (id int primary key, name text not null, note text); alter table whole replica identity full;
create table keyless (a int, b text); alter table keyless replica identity full;
create table indexed (a int not null, b text not null, c text); create unique index indexed_key on indexed (b, a); alter table indexed replica identity using index indexed_key;
create table compound (a int, b text, c text, primary key (b, a));
create table toasted (id int primary key, n int, t text, j jsonb, bin bytea, ta text[], ia int[], h hstore); alter table toasted alter t set storage external, alter j set storage external, alter bin set storage external, alter ta set storage external, alter ia set storage external, alter h set storage external;
create table toasted_whole (id int primary key, n int, t text); alter table toasted_whole replica identity full, alter t set storage external;
create table moods (id int primary key, m mood);
create table computed (id int primary key, twice int generated always as (id * 2) stored); insert into computed values (1);
create schema "Other Schema"; create table "Other Schema"."Odd-Name" ("Key Column" int primary key, "1st" text, "größe" int);
insert into plain values (1, 'a', 'x'), (2, 'b', 'y'), (3, 'c', 'z');
insert into whole table plain; insert into keyless values (1, 'a'); insert into indexed values (1, 'a', 'x'); insert into compound values (1, 'a', 'x');
insert into "Other Schema"."Odd-Name" values (1, 'a', 2);
-- step
update plain set note = 'changed' where id = 1; update whole set note = 'changed' where id = 1;
update whole set note = note where id = 1;
update plain set id = 20 where id = 2; update whole set id = 20 where id = 2;
delete from plain where id = 3; delete from whole where id = 3;
update keyless set b = 'b'; delete from keyless;
update indexed set c = 'y'; update indexed set a = 2; delete from indexed;
update compound set a = 2;
insert into computed values (2);
update "Other Schema"."Odd-Name" set "1st" = 'b';
insert into toasted values (1, 1, repeat('t', 2100), to_jsonb(repeat('j', 2100)), repeat('b', 2100)::bytea, array[repeat('a', 2100)], array_fill(1, array[600]), hstore('k', repeat('h', 2100)));
update toasted set n = 2;
insert into toasted_whole values (1, 1, repeat('t', 2100)); update toasted_whole set n = 2;
truncate plain, whole;
select pg_logical_emit_message(true, 'audit', 'in a transaction');
select pg_logical_emit_message(false, 'note', 'on its own');
insert into moods values (1, 'ok');
-- step
alter table plain add column added int not null default 7; insert into plain values (4, 'd', null, 8);
-- step
alter table plain drop column note; alter table plain alter added type bigint; alter table plain rename name to title; update plain set added = 9;
create table later (id bigint primary key, v text); insert into later values (1, 'new');
alter type mood add value 'happy';
insert into moods values (2, 'happy');
