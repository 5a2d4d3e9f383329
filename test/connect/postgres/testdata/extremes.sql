-- Dates at and beyond the limits of the calendar.
create table extremes (id int primary key, d date, t time, tz timetz, ts timestamp, ts3 timestamp(3), tsz timestamptz);
insert into extremes values (1, 'infinity', '24:00', '24:00+00', 'infinity', 'infinity', 'infinity'), (2, '-infinity', null, null, '-infinity', '-infinity', '-infinity'), (3, '0001-01-01', null, null, '0001-01-01', '1500-03-01', '0001-01-01 00:00+00'), (4, '0044-03-15 BC', null, null, '0044-03-15 12:00 BC', null, '0044-03-15 12:00+00 BC'), (5, '20000-01-01', null, null, '20000-01-01', null, '20000-01-01 00:00+00');
-- step
create temporary table e as table extremes; update e set id = id + 10; insert into extremes table e;
