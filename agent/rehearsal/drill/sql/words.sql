(SELECT string_agg('''' || replace(replace(word, '\', '\\'), '''', '''''') || '''', ' & ')::tsquery
  FROM unnest((tsvector_to_array({key}))[1:3]) word)
