"""`lambdainvoke dev` with the real CDK and Serverless Framework. The project has no esbuild, Docker or credentials."""

import json
import os
from pathlib import Path

from develop.launcher import Folder, invoke, run_all
from harness import wait_until
from serve import skip

FRAMEWORKS = Path(os.environ["VENV"], "frameworks/node_modules").resolve()

APP = """
const cdk = require("aws-cdk-lib");
const { Code, Function, LayerVersion, Runtime } = cdk.aws_lambda;
const app = new cdk.App();
const timeout = cdk.Duration.seconds(100);
new cdk.Stack(new cdk.Stage(app, "Prod"), "Empty");
const env = { account: process.env.CDK_DEFAULT_ACCOUNT, region: "eu-west-1" };
const stack = new cdk.Stack(new cdk.Stage(app, "Dev"), "Shop", { env });
const inDocker = (to) => ({ bundling: { image: Runtime.PYTHON_3_13.bundlingImage, command: ["cp", "-r", ".", to] } });
cdk.aws_route53.HostedZone.fromLookup(stack, "Zone", { domainName: "example.com" });
new Function(stack, "Report", {
  functionName: "report", runtime: Runtime.PYTHON_3_13, handler: "app.handler", timeout,
  code: Code.fromAsset("../report", inDocker("/asset-output")),
  layers: [new LayerVersion(stack, "Shared", { code: Code.fromAsset("../shared", inDocker("/asset-output/python")) })],
  environment: { TEAM: app.node.getContext("team") },
});
new cdk.aws_lambda_nodejs.NodejsFunction(stack, "Stock", { functionName: "stock", entry: "stock.ts", runtime: Runtime.NODEJS_22_X, timeout });
"""

BUNDLING_APP = """
const cdk = require("aws-cdk-lib");
const { execSync, spawnSync } = require("child_process");
const stack = new cdk.Stack(new cdk.App(), "Shop");
const common = (name) => ({ functionName: name, runtime: cdk.aws_lambda.Runtime.NODEJS_22_X, timeout: cdk.Duration.seconds(100) });
const bundled = (name, entry, bundling) => new cdk.aws_lambda_nodejs.NodejsFunction(stack, name, { ...common(name), entry, bundling });
const byHand = (name, run) => new cdk.aws_lambda.Function(stack, name, { ...common(name), handler: "index.handler", code: cdk.aws_lambda.Code.fromAsset("src", {
  assetHashType: cdk.AssetHashType.OUTPUT, bundling: { image: cdk.DockerImage.fromRegistry(name), local: { tryBundle: (to) => Boolean(run(to)) } } }) });
bundled("first", "src/index.ts", { define: { STAGE: '"a && b"' }, banner: "globalThis.BANNER = 1;", minify: true, esbuildArgs: { "--alias:word": "./src/other.ts" } });
bundled("second", "src/index.ts", { define: { STAGE: "2" }, format: "esm", esbuildArgs: { "--alias:word": "./src/word.ts" } });
bundled("compiled", "src/compiled.js", {});
const hooked = (name, after) => bundled(name, "src/hooked.ts", { commandHooks: { beforeBundling: () => [], beforeInstall: () => [], afterBundling: after } });
hooked("worker", (from, to) => [`esbuild --bundle "${from}/src/word.ts" --outfile="${to}/worker.js"`]);
hooked("redirected", (from, to) => [`esbuild --bundle "${from}/src/word.ts" --format=cjs > "${to}/worker.js"`]);
hooked("edited", (from, to) => [`sed -i s/plain/edited/ "${to}/index.js"`]);
// as older versions of CDK do
byHand("edited-by-script", (to) => spawnSync("bash", ["-c", `esbuild --bundle src/hooked.ts --platform=node --outfile="${to}/index.js" && ` +
  `sed -i s/plain/edited/ "${to}/index.js"`]));
byHand("script", (to) => spawnSync("bash", ["-c", `true && esbuild --bundle "src/index.ts" --platform=node --outfile="${to}/index.js" ` +
  `--define:STAGE="\\\\"c && d\\\\"" --alias:word='./src/word.ts'`]));
byHand("unknown", (to) => execSync(`esbuild src/index.ts --bundle --platform=node --define:STAGE=3 --alias:word=./src/word.ts --outdir="${to}"`));
"""
STAGED = "import { word } from 'word'; export const handler = async () => [typeof STAGE === 'undefined' ? null : STAGE, globalThis.BANNER, word, 'old'];"

SERVICE = """
service: shop
provider: {name: aws, runtime: nodejs20.x, profile: production, timeout: 100, environment: {ACCOUNT: "${aws:accountId}"}}
functions:
  hello:
    handler: index.handler
    environment: {VALUES: "${env:API_KEY} ${env:GIVEN} ${env:OTHER, 'default'} ${ssm:/${sls:stage}/db}"}
"""


def with_frameworks(files):
    folder = Folder(files)
    (folder.path / "node_modules").symlink_to(FRAMEWORKS)
    folder.env |= {"HOME": str(folder.top), "CDK_VALIDATION": "false", "AWS_PROFILE": "mine"}
    return folder


def a_cdk_app_needs_no_docker_and_no_account():
    folder = with_frameworks({
        "infra/cdk.json": json.dumps({"app": "node dist/app.js", "context": {"team": "blue"}}),
        "infra/package.json": json.dumps({"scripts": {"build": "mkdir -p dist && cp app.js dist"}}),
        "infra/package-lock.json": "{}",
        "infra/app.js": APP,
        "infra/stock.ts": "export const handler = async (): Promise<number> => 12;",
        "report/app.py": "import os, words\ndef handler(e, c): return [words.HELLO, os.environ['TEAM'], os.environ['AWS_REGION']]",
        "shared/words.py": "HELLO = 'hello'"})
    said = folder.run(status=2)
    assert "--stage Prod" in said and "--stage Dev" in said, said
    with folder.start("--stage", "Dev") as dev:
        assert "hosted-zone:account=000000000000" in dev.read_log()
        assert invoke(dev, "report") == ["hello", "blue", "eu-west-1"]
        folder.save("infra/stock.ts", "import { SQS } from '@aws-sdk/client-sqs'; export const handler = async () => SQS.name;")
        wait_until("the new handler", lambda: invoke(dev, "stock") == "SQS")
        assert "Building:" not in dev.read_log(), dev.read_log()
        folder.save("infra/cdk.json", json.dumps({"app": "node dist/app.js", "context": {"team": "red", "large": "x" * 140_000}}))
        wait_until("the new context", lambda: invoke(dev, "report")[1] == "red")
    assert os.listdir(folder.path / "infra/cdk.out") == ["lambdainvoke"]  # `cdk deploy` finds none of these assets


def a_bundle_from_source_has_the_options_of_cdk():
    folder = with_frameworks({
        "cdk.json": json.dumps({"app": "node app.js"}), "app.js": BUNDLING_APP, "package.json": "{}", "package-lock.json": "{}",
        "src/index.ts": "export { handler } from './staged';", "src/staged.ts": STAGED,
        "src/word.ts": "export const word = 'word';", "src/other.ts": "export const word = 'other';",
        "src/hooked.ts": "export const handler = async () => 'plain';",
        "src/compiled.ts": "", "src/compiled.js": "exports.handler = async () => 'compiled';"})
    expected = {"first": ["a && b", 1, "other"], "second": [2, None, "word"], "script": ["c && d", None, "word"], "unknown": [3, None, "word"]}
    with folder.start() as dev:
        assert {name: invoke(dev, name)[:3] for name in expected} == expected
        for name in "first", "second", "script":
            dev.wait_for_log(rf"{name}: \S+ from src/index.ts \(built with esbuild\)")
        dev.wait_for_log("unknown: .*not from source: the options of its bundle are unknown")
        dev.wait_for_log("compiled: .*not from source: tsc compiles its entry")
        assert [invoke(dev, name) for name in ("worker", "redirected", "edited", "edited-by-script")] == ["plain", "plain", "edited", "edited"]
        dev.wait_for_log(r"worker: \S+ from src/hooked.ts \(built with esbuild\)")
        workers = [path.read_text() for path in (folder.path / "cdk.out/lambdainvoke").glob("asset.*/worker.js")]
        assert ['"word"' in text for text in workers] == [True, True], workers
        folder.save("src/staged.ts", STAGED.replace("old", "new"))
        for name, values in expected.items():
            wait_until(f"the new code of {name}", lambda name=name, values=values: invoke(dev, name) == [*values, "new"])


def serverless_package_asks_the_emulator():
    folder = with_frameworks({"api/serverless.yml": SERVICE, "api/index.js": "exports.handler = async () => process.env"})
    folder.env["GIVEN"] = "given"
    with folder.start("--stage", "qa", "--account", "123456789012") as dev:
        variables = invoke(dev, "shop-qa-hello")
        assert [variables["ACCOUNT"], variables["VALUES"]] == ["123456789012", "fake-apikey given default fake-qadb"], variables
        assert "\n    ${env:API_KEY} = fake-apikey\n    ${ssm:/qa/db} = fake-qadb\n" in dev.read_log(), dev.read_log()


def a_first_call_to_aws_after_a_save_gets_advice():
    service = "service: shop\nprovider: {name: aws, runtime: nodejs20.x}\nfunctions: {hello: {handler: index.handler}}\n"
    folder = with_frameworks({"api/serverless.yml": service, "api/index.js": "exports.handler = async () => 1"})
    with folder.start() as dev:
        assert "starting the emulator" not in dev.read_log(), dev.read_log()
        folder.save("api/serverless.yml", SERVICE)
        dev.wait_for_log("the build now calls an AWS service")


if __name__ == "__main__":
    if not (FRAMEWORKS / "aws-cdk-lib").is_dir():
        skip("CDK and the Serverless Framework are missing: make all-deps")
    run_all(a_cdk_app_needs_no_docker_and_no_account, a_bundle_from_source_has_the_options_of_cdk, serverless_package_asks_the_emulator,
            a_first_call_to_aws_after_a_save_gets_advice)
