\set customer random_zipfian(1, :customers, 1.05)
\set first random_zipfian(1, :products, 1.05)
\set second random_zipfian(1, :products, 1.05)
WITH placed AS (
  INSERT INTO orders (customer_id, total) SELECT :customer, sum(price) FROM products WHERE id IN (:first, :second) RETURNING id)
INSERT INTO order_items (order_id, line, product_id, quantity, price)
SELECT placed.id, row_number() OVER (ORDER BY p.id), p.id, 1, p.price FROM placed, products p WHERE p.id IN (:first, :second);
