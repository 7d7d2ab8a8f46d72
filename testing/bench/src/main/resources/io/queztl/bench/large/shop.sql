CREATE TABLE customer(id INT PRIMARY KEY, name VARCHAR(40), region INT);
CREATE TABLE purchase(
    id INT PRIMARY KEY, customer INT REFERENCES customer, price DECIMAL(9, 2), bought DATE);
INSERT INTO customer SELECT x, 'customer ' || MOD(x * 7919, 10007), MOD(x, 13)
    FROM SYSTEM_RANGE(1, 1000);
INSERT INTO purchase
    SELECT x, 1 + MOD(x * 31, 1000), MOD(x * 613, 9973) / 100.0, DATE '2020-01-01' + MOD(x, 900)
    FROM SYSTEM_RANGE(1, 3000);
CREATE INDEX ON purchase(bought);
UPDATE purchase SET price = price * 1.1 WHERE MOD(id, 5) = 0;
DELETE FROM purchase WHERE price < 5;
SELECT region, YEAR(bought) y, COUNT(*), SUM(price)
    FROM purchase p JOIN customer c ON c.id = p.customer GROUP BY region, y ORDER BY region, y;
SELECT name, RANK() OVER (ORDER BY SUM(price) DESC) r
    FROM purchase p JOIN customer c ON c.id = p.customer
    WHERE REGEXP_LIKE(name, '[13]7') GROUP BY name ORDER BY r, name LIMIT 20;
