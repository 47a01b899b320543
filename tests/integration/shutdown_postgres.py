"""REL-65: an event of a PostgreSQL queue that clean shutdowns cut off does not become poison."""
import os
import tempfile

from database import database
from serve import BUILD, skip
from shutdown_help import need, survives_clean_restarts

need("awslambdaric")
if not os.path.exists(os.path.join(BUILD, "liblambdainvoke-postgres.so")):
    skip("liblambdainvoke-postgres is not built (libpq is missing)")
with database("-c", "fsync=off") as db, tempfile.TemporaryDirectory() as folder:
    survives_clean_restarts(folder, "--queue", db.uri("?ttl=1000"), "--data", os.path.join(folder, "data"))
print("an event that was cut off four times still runs")
