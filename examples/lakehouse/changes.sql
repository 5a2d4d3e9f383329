-- Inserts, updates and deletes, which the connector reads from the log.
BEGIN;
INSERT INTO products VALUES (5, 'Dry bag', 'A waterproof bag of 20 liters', 'paddling');
INSERT INTO orders VALUES (5, 5, 2, 44.00, 'paid', '2026-03-03 11:00Z');
UPDATE products SET description = 'A waterproof lantern that charges over USB' WHERE id = 4;
UPDATE orders SET status = 'paid' WHERE id = 3;
DELETE FROM orders WHERE product = 1;
DELETE FROM products WHERE id = 1;
COMMIT;
