-- The tables of a small shop, with the rows that the snapshot finds.
CREATE TABLE products (
    id          integer PRIMARY KEY,
    name        text NOT NULL,
    description text NOT NULL,
    category    text NOT NULL
);

CREATE TABLE orders (
    id       bigint PRIMARY KEY,
    product  integer NOT NULL REFERENCES products,
    quantity integer NOT NULL,
    amount   numeric(10, 2) NOT NULL,
    status   text NOT NULL,
    placed   timestamptz NOT NULL
);

-- Otherwise an update omits a long description that it does not change.
ALTER TABLE products REPLICA IDENTITY FULL;

INSERT INTO products VALUES
    (1, 'Rain jacket', 'A light, waterproof jacket with a hood', 'clothing'),
    (2, 'Wool socks', 'Warm socks for long walks', 'clothing'),
    (3, 'Tent', 'A waterproof tent for two', 'camping'),
    (4, 'Lantern', 'A lantern that charges over USB', 'camping');

INSERT INTO orders VALUES
    (1, 1, 1, 89.90, 'paid', '2026-03-01 09:30Z'),
    (2, 2, 3, 37.50, 'paid', '2026-03-01 14:05Z'),
    (3, 3, 1, 249.00, 'new', '2026-03-02 08:15Z'),
    (4, 4, 2, 59.80, 'paid', '2026-03-02 19:40Z');
