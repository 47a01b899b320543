"""A template that is refused changes nothing: not on this server, not on another one, and not in the storage of an earlier release."""
import hashlib
import subprocess
import tarfile
from pathlib import Path

from database import database
from deploy.deploy_site import ARN, AS_SAVED, FUNCTIONS, MAPPINGS, NO_CODE, SMALL_ZIP, TRIGGERS, Site, arn, create_function, event, function, resource, template, temporary_folder
from deploy.deploy_state import assert_same, read_state
from harness import TIMEOUT_S

RELEASE_02 = Path(__file__).resolve().parents[2] / "stored/0.2"
FILES = {"old/index.py": "OLD = 1", "new/index.py": "NEW = 1"}
STREAM = {"Stream": resource("Kinesis::Stream", ShardCount=1)}
TABLE = {"Table": resource("DynamoDB::Table", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}], StreamSpecification={"StreamViewType": "NEW_IMAGE"})}


def shop(version, **more):
    """The two versions differ in the code, the configuration and the routing, but have the same resources."""
    events = {"Route": event("Api", Path="/orders", Method="get"), "Rule": event("EventBridgeRule", Pattern={"source": [version]})}
    return template(Queue=resource("SQS::Queue", DelaySeconds=1 if version == "old" else 2),
                    Shop=function(CodeUri=version, Description=version, AutoPublishAlias="live", Events=events), **more)


def reader(kind, **properties):
    return {"Reader": function(Events={"Source": event(kind, **properties)})}


# The resources that make a template invalid, and words of the error.
INVALID = [
    ({"Large": function(MemorySize=1)}, "memorySize"),
    ({"Fraction": resource("SQS::Queue", VisibilityTimeout=1.5)}, "VisibilityTimeout"),
    ({"Slow": function(Timeout=60, Events={"Queue": event("SQS", Queue=arn("Queue"))})}, "visibility timeout"),
    ({"Greedy": function(ReservedConcurrentExecutions=1000)}, "oncurren"),
    (reader("EventBridgeRule", Pattern={"source": "no list"}), "Reader"),
    (reader("Schedule", Schedule="rate(0 days)"), "Reader"),
    ({"Unsupported": function(FileSystemConfigs=[{"Arn": "a", "LocalMountPath": "/mnt/a"}])}, "FileSystemConfigs"),  # a warning of the reader
    ({"Layered": function(Layers=["arn:aws:lambda:us-east-1:111122223333:layer:other:1"])}, "--layer"),  # a warning of the deployment
]
INVALID_IN_CLUSTER = [
    ({**STREAM, **reader("Kinesis", Stream=arn("Stream"), StartingPosition="LATEST")}, "cannot share a local stream"),
    ({**TABLE, **reader("DynamoDB", Stream={"Fn::GetAtt": ["Table", "StreamArn"]}, StartingPosition="LATEST")}, "cannot share a local stream"),
]
# The data of release 0.2 has a mapping from the queue jobs to the function note, and two versions of the layer words.
CONFLICTING_WITH_02 = ({"Note": function(FunctionName="note", Timeout=60)}, "conflicts with the event source mapping")
LAYER_OF_02 = {"Layered": function(Layers=["arn:aws:lambda:us-east-1:000000000000:layer:words:2"])}
CONFLICTING = [
    (reader("Api", Path="/own", Method="get"), "conflicts with the trigger own-route"),
    ({"Greedy": function(ReservedConcurrentExecutions=500)}, "conflicts with the concurrency setting of own"),
]


def create_own_resources(server):
    create_function(server, "own")
    server.ask("PUT", "/2017-10-31/functions/own/concurrency", {"ReservedConcurrentExecutions": 500})
    route = {"apiId": "serverlessrestapi", "stage": "Prod", "path": "/own", "method": "GET"}
    server.ask("PUT", f"{TRIGGERS}/own-route", {"Kind": "apigw-rest", "FunctionName": "own", "Options": route})


def new_site(folder, storage):
    return Site(folder, storage, options=NO_CODE, template_options=["--strict"])


def refuse_reload(site, server, document, words):
    output = site.try_reload(server, document)
    assert words in output and "the previous version keeps running" in output, output


def check_one_server(folder, storage):
    site = new_site(folder, storage)
    with site.run(shop("old")) as server:
        create_own_resources(server)
        before = read_state(server)
        for resources, words in INVALID + CONFLICTING:
            refuse_reload(site, server, shop("new", **resources), words)
            assert_same(f"a reload with {words}", before, read_state(server))
    if not storage:
        return
    for resources, words in INVALID + CONFLICTING:
        assert words in site.refuse(shop("new", **resources)), words
    for resources, words in CONFLICTING:
        assert words in site.refuse(shop("new", **resources), "--dry-run"), words
    with site.run(None) as server:
        assert_same("the refused starts", before, read_state(server))


def check_cluster(folder, db):
    site = new_site(folder, db)
    second = site.neighbor()

    def read_rows():
        return db.ask(f"SELECT tab, key, md5(value) FROM {site.name}.setting WHERE owner = 0 AND key <> 'stack' ORDER BY 1, 2")

    with site.run(shop("old")) as server:
        create_own_resources(server)
        before, rows = read_state(server), read_rows()
        for resources, words in INVALID + INVALID_IN_CLUSTER + CONFLICTING:
            assert words in second.refuse(shop("new", **resources)), words
            refuse_reload(site, server, shop("new", **resources), words)
            assert read_rows() == rows, words
        for resources, words in CONFLICTING:
            assert words in second.refuse(shop("new", **resources), "--dry-run"), words
        with site.run(None) as other:
            assert_same("the refused templates", before, read_state(other))
        assert_same("the refused templates", before, read_state(server))


def check_unused_streams(folder, db):
    site = Site(folder, db, options=NO_CODE)
    with site.run(shop("old", **STREAM, **TABLE)) as server:
        assert server.read_log().count("Nothing in the template uses it") == 2
        assert "cannot share a local stream" in site.neighbor().refuse(shop("new", **STREAM), "--strict")


def check_consumer(folder):
    """The consumer of a template's stream is no outside source, so an invalid mapping is an error without --strict too."""
    consumer = resource("Kinesis::StreamConsumer", ConsumerName="fast", StreamARN=arn("Stream"))
    invalid = reader("Kinesis", Stream={"Ref": "Consumer"}, StartingPosition="LATEST", TumblingWindowInSeconds=10, ParallelizationFactor=2)
    assert "error: Reader: CreateEventSourceMapping" in Site(folder).refuse(template(**STREAM, Consumer=consumer, **invalid), "--dry-run")


def check_unwritable_record(folder):
    """A directory is in the way of the temporary file, because permissions would not stop root."""
    site = new_site(folder, "data")
    obstacle = site.data / "template.json.part"
    documents = [shop("new"), shop("new", Added=function())]
    with site.run(shop("old")) as server:
        before = read_state(server)
        deployed = site.template.read_text()
        obstacle.mkdir()
        for document in documents:
            output = site.try_reload(server, document)
            assert "cannot write" in output and "nothing was changed" in output, output
            assert_same("a reload that cannot write template.json", before, read_state(server))
    for document in documents:
        errors = site.refuse(document)
        assert "cannot write" in errors and "nothing was changed" in errors, errors
    site.save_file(site.template, deployed)
    with site.run(AS_SAVED) as server:  # nothing has to be written for the same template
        assert_same("the starts that cannot write template.json", before, read_state(server))
        obstacle.rmdir()
        site.reload(server, shop("new"))
        assert server.ask("GET", f"{FUNCTIONS}/Shop/configuration")["Description"] == "new"


def check_lowered_timeout(folder):
    """SQS lets a visibility timeout fall below the timeout of a function that reads the queue. That is no fault of the function's next mapping."""
    site = new_site(folder, None)
    with site.run(template(Queue=resource("SQS::Queue", QueueName="q"), Reader=function(FunctionName="reader", Timeout=20))) as server:
        server.ask("POST", MAPPINGS, {"FunctionName": "reader", "EventSourceArn": ARN % ("sqs", "q")})
        site.reload(server, template(Queue=resource("SQS::Queue", QueueName="q", VisibilityTimeout=5), Other=resource("SQS::Queue"),
                                     Reader=function(FunctionName="reader", Timeout=20, Events={"Other": event("SQS", Queue=arn("Other"))})))
        assert len(server.ask("GET", MAPPINGS)["EventSourceMappings"]) == 2


def check_references_to_own_resources(folder):
    site = new_site(folder, "data")
    redrive = {"deadLetterTargetArn": ARN % ("sqs", "own"), "maxReceiveCount": 2}
    document = template(Queue=resource("SQS::Queue", RedrivePolicy=redrive), Layered=function(Layers=[ARN % ("lambda", "layer:own:1")]))
    with site.run(template()) as server:
        server.aws("sqs.CreateQueue", QueueName="own")
        server.ask("POST", "/2018-10-31/layers/own/versions", {"Content": {"ZipFile": SMALL_ZIP}})
        site.reload(server, document)
        subprocess.run(site.command("--dry-run"), check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S)
    with site.run(document) as server:
        assert len(server.ask("GET", f"{FUNCTIONS}/Layered/configuration")["Layers"]) == 1


def check_dry_run(folder, db):
    def errors(text):
        return [line for line in text.splitlines() if ": error: " in line]

    for storage, cases in (None, INVALID), (db, INVALID_IN_CLUSTER):
        site = new_site(folder, storage)
        for resources, words in cases:
            of_start, of_dry_run = site.refuse(shop("new", **resources)), site.refuse(shop("new", **resources), "--dry-run")
            assert words in of_dry_run and errors(of_dry_run) == errors(of_start), (of_dry_run, of_start)
        site.save(shop("new"))
        subprocess.run(site.command("--dry-run"), check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S)


def check_folders_of_02(folder):
    with tarfile.open(RELEASE_02 / "folders.tar.gz") as archive:
        archive.extractall(folder)
    for name in "stopped", "killed":
        site = new_site(folder, "data")
        Path(folder, name).rename(site.data)

        def read_files(site=site):
            """SQLite rebuilds the -shm file whenever it opens the database."""
            files = [path for path in site.data.rglob("*") if path.is_file() and not path.name.endswith("-shm")]
            return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in files}

        before = read_files()
        for resources, words in INVALID[0], INVALID[-1], CONFLICTING_WITH_02:
            assert words in site.refuse(shop("new", **resources))
            assert_same(f"the data directory of a {name} server of 0.2", before, read_files())
        only_queue = new_site(folder, None)
        assert INVALID[0][1] in only_queue.refuse(shop("new", **INVALID[0][0]), "--queue", f"sqlite:{site.data}/lambdainvoke.db?sync=full")
        assert_same(f"the queue of a {name} server of 0.2", before, read_files())
        for options in (), ("--dry-run",):
            assert "written with a virtual clock" in site.refuse(shop("new"), *options)
        assert "written with a virtual clock" in only_queue.refuse(shop("new"), "--queue", f"sqlite:{site.data}/lambdainvoke.db")
        assert_same(f"a start with the wrong clock on the data of a {name} server of 0.2", before, read_files())
        site.save(shop("new", **LAYER_OF_02))
        subprocess.run(site.command("--dry-run", "--clock", "virtual"), check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S)
        assert_same(f"a dry run on the data of a {name} server of 0.2", before, read_files())
        with site.run(shop("new", **LAYER_OF_02), "--clock", "virtual"):
            assert read_files() != before


def check_database_of_02(folder, db):
    def dump():
        text = subprocess.run([f"{db.programs}/pg_dump", "-d", db.uri(), "-n", "lambdainvoke"], check=True, capture_output=True, text=True).stdout
        return [line for line in text.splitlines() if not line.startswith("\\")]  # those lines have a random key

    subprocess.run([f"{db.programs}/psql", "-qX", "-v", "ON_ERROR_STOP=1", "-d", db.uri(), "-f", RELEASE_02 / "database.sql"], check=True,
                   stdout=subprocess.DEVNULL)
    site = new_site(folder, db)
    site.storage_options = ["--queue", db.uri()]
    before = dump()
    for resources, words in INVALID[0], INVALID[-1], INVALID_IN_CLUSTER[0], CONFLICTING_WITH_02:
        assert words in site.refuse(shop("new", **resources))
    assert dump() == before, "a refused start has changed the database of 0.2"
    with site.run(shop("new")):
        assert dump() != before


def main():
    with temporary_folder() as folder:
        Site(folder, files=FILES)
        check_one_server(folder, None)
        check_one_server(folder, "data")
        check_folders_of_02(folder)
        with database("-c", "fsync=off") as db:
            check_cluster(folder, db)
            check_unused_streams(folder, db)
            check_dry_run(folder, db)
            check_database_of_02(folder, db)
        check_consumer(folder)
        check_references_to_own_resources(folder)
        check_lowered_timeout(folder)
        check_unwritable_record(folder)


if __name__ == "__main__":
    main()
