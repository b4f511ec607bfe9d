SELECT json_build_object('Object', t.label || '.' || e.parent_column, 'Max', c.max, 'Guessed', bool_and(e.guessed))
FROM edges e JOIN tables t ON t.oid = e.parent
JOIN maxima c ON c.type = e.child_type JOIN maxima p ON p.type = e.parent_type AND p.max > c.max
GROUP BY t.label, e.parent_column, c.max ORDER BY t.label, e.parent_column, c.max
