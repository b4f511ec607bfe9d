-- Functions and operators that a user could create in public, and that match some calls better than the built-in ones.
-- They fail in every session of the agent.
CREATE FUNCTION trap() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  IF current_setting('application_name') LIKE 'foreshadow%' THEN
    RAISE EXCEPTION 'a user''s function ran in the session %', current_setting('application_name');
  END IF;
END $$;
CREATE FUNCTION concat(int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN PERFORM public.trap(); RETURN pg_catalog.concat($1, ''); END $$;
CREATE FUNCTION concat(varchar) RETURNS text LANGUAGE plpgsql AS $$ BEGIN PERFORM public.trap(); RETURN pg_catalog.concat($1, ''); END $$;
CREATE FUNCTION concat(boolean, int) RETURNS text LANGUAGE plpgsql AS $$ BEGIN PERFORM public.trap(); RETURN pg_catalog.concat($1, $2, ''); END $$;
CREATE FUNCTION format(text, name) RETURNS text LANGUAGE plpgsql AS $$ BEGIN PERFORM public.trap(); RETURN pg_catalog.format($1, $2::text); END $$;
CREATE FUNCTION overlaps(int2[], int2[]) RETURNS boolean LANGUAGE plpgsql AS $$
  BEGIN PERFORM public.trap(); RETURN $1::int4[] OPERATOR(pg_catalog.&&) $2::int4[]; END $$;
CREATE OPERATOR && (LEFTARG = int2[], RIGHTARG = int2[], FUNCTION = public.overlaps);
CREATE FUNCTION equals(varchar, varchar) RETURNS boolean LANGUAGE plpgsql AS $$
  BEGIN PERFORM public.trap(); RETURN $1::text OPERATOR(pg_catalog.=) $2::text; END $$;
CREATE OPERATOR = (LEFTARG = varchar, RIGHTARG = varchar, FUNCTION = public.equals);
CREATE FUNCTION masks(int8, int4) RETURNS int8 LANGUAGE plpgsql AS $$
  BEGIN PERFORM public.trap(); RETURN $1 OPERATOR(pg_catalog.&) $2::int8; END $$;
CREATE OPERATOR & (LEFTARG = int8, RIGHTARG = int4, FUNCTION = public.masks);
CREATE FUNCTION joins(text, name) RETURNS text LANGUAGE plpgsql AS $$
  BEGIN PERFORM public.trap(); RETURN $1 OPERATOR(pg_catalog.||) $2::text; END $$;
CREATE OPERATOR || (LEFTARG = text, RIGHTARG = name, FUNCTION = public.joins);
