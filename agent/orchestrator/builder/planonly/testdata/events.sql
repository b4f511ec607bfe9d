-- Measurements of devices in the order of time, {all} devices of which {first} were there in the first 90 days; each
-- sends 100 events a day of its life for a random time of up to five days.
CREATE TABLE devices (id int PRIMARY KEY, serial uuid NOT NULL UNIQUE, model text NOT NULL, installed timestamptz NOT NULL);
CREATE TABLE events (id bigint NOT NULL, at timestamptz NOT NULL, device_id int NOT NULL, kind text NOT NULL, value float8, payload jsonb);
CREATE TABLE daily (device_id int NOT NULL, day date NOT NULL, events int NOT NULL, high float8, PRIMARY KEY (device_id, day));
CREATE TABLE alarms (id int PRIMARY KEY, event_id bigint NOT NULL, device_id int NOT NULL, level int NOT NULL, closed_at timestamptz);
INSERT INTO devices SELECT i, md5(i::text)::uuid, 'model ' || (u(i, 1) * u(i, 2) * 30)::int, arrival(i, {first}, {all}) FROM generate_series(1, {all}) i;
INSERT INTO events SELECT row_number() OVER (ORDER BY at, d, k), at, d, CASE WHEN u(d * 10000 + k, 3) < 0.7 THEN 'temperature' WHEN u(d * 10000 + k, 3) < 0.999 THEN 'humidity' ELSE 'fault' END,
  u(d * 10000 + k, 4) * 100, CASE WHEN k % 10 = 0 THEN jsonb_build_object('battery', k % 100) END
  FROM (SELECT d.id::bigint AS d, k, installed + k * interval '15 minutes' AS at FROM devices d, generate_series(1, (u(d.id, 5) * 500)::int) k) e
 WHERE at < timestamptz '2026-01-01 00:00Z' + {days} * interval '1 day';
INSERT INTO daily SELECT device_id, at::date, count(*), max(value) FROM events GROUP BY 1, 2;
INSERT INTO alarms SELECT row_number() OVER (ORDER BY id), id, device_id, 1 + id % 3, CASE WHEN u(id, 6) < 0.95 THEN at + u(id, 7) * interval '1 day' END FROM events WHERE kind = 'fault';
ALTER TABLE events ADD PRIMARY KEY (id), ADD FOREIGN KEY (device_id) REFERENCES devices;
ALTER TABLE daily ADD FOREIGN KEY (device_id) REFERENCES devices;
ALTER TABLE alarms ADD FOREIGN KEY (device_id) REFERENCES devices, ADD FOREIGN KEY (event_id) REFERENCES events;
CREATE INDEX ON events (device_id, at);
CREATE INDEX ON events USING brin (at);
CREATE INDEX ON events (kind);
CREATE INDEX ON alarms (device_id);
CREATE INDEX ON alarms (id) WHERE closed_at IS NULL;
