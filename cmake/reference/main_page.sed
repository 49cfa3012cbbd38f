# Turns docs/reference/core.md into the main page of the generated reference.

# Link each header.
s|`(leasehold/)?([a-z_/]+\.hpp)`|@ref leasehold/\2 "\1\2"|g

# Link each name of the core. The names of an entry stand before its last header.
:next_name
s|^(- [^`]*)`([a-z_:]+)`(.*"\): )|\1@ref leasehold::\2 "\2"\3|
t next_name

# Doxygen knows the results only in the namespace that defines them.
s/leasehold::(succeeded|completed|failed|retired) /leasehold::work_results::\1 /g

# The pages of the manual are not part of the reference, so give their paths.
s|\[([^]]+)\]\(\.\./([a-z/-]+\.md)[^)]*\)|\1 (`docs/\2`)|g
s|\[([^]]+)\]\(([a-z-]+\.md)[^)]*\)|\1 (`docs/reference/\2`)|g

$a\
\
## Names of actors\
\
Comments write the names of actors in capitals. LEASE is the lease actor,\
HOLD stands for one held lease, SLOT runs the workers of one unit, REGION\
routes to the entities of one type, and BACKEND talks to the store.
