/* help.c - the text of --help, which options.c prints. tests/house/man.sh checks that it has each option. */
#include <stdio.h>

#include "server/common/common.h"

/* In sections, because C99 limits a string literal to 4095 bytes. */
static const char *const help[] = {
    "usage: lambdainvoked [option ...]\n"
    "A local AWS Lambda server. It runs a SAM or CloudFormation project unmodified, or functions that you\n"
    "deploy to it with the AWS CLI, an SDK or Terraform. Options marked * may be repeated.\n"
    "\n"
    "Examples:\n"
    "  lambdainvoked --template template.yaml --admin    run a project, with hot reload and the web console\n"
    "  lambdainvoked --allow-code --data ./data          accept deployments, and keep them across restarts\n"
    "  lambdainvoked --template cdk.out --clock virtual --admin    test retries and schedules without waiting\n",

    "\n"
    "Run a project:\n"
    "  --template PATH *        SAM or CloudFormation template, cdk.out, .serverless, or its parent directory\n"
    "  --parameter NAME=VALUE * set a template parameter\n"
    "  --config-env NAME        samconfig environment to read parameters from (default: default)\n"
    "  --no-deploy-parameters   take only the stack's name and the region from samconfig's section deploy\n"
    "  --env-vars FILE          override environment variables, in the JSON or .env format of `sam local`\n"
    "  --code ID=PATH *         run the function with this logical ID from a folder, a zip file, or a TypeScript or\n"
    "                           JavaScript entry file, which is bundled\n"
    "  --from-source            run the functions of CDK or the Serverless Framework from their source\n"
    "  --esbuild OPTION *       give an option to esbuild for those entry files, such as --loader:.html=text\n"
    "  --build [ID=]COMMAND *   run a shell command at the start and when a file in this directory changes,\n"
    "                           such as 'cdk synth'; with a logical ID, it builds only that function or layer\n"
    "  --rebuild [ID=]COMMAND * like --build, for a command that has just run: it does not run at the start\n"
    "  --poll MS                look for changed files at this interval, in shared folders that send no events\n"
    "  --api-listen ADDR:PORT   first port for API Gateway APIs; each API gets its own (default: 127.0.0.1:3000)\n"
    "  --aws-credentials        pass your AWS credentials to the functions, so that they can call real AWS\n"
    "  --keep-going             start even if code is missing; the events of those functions wait for it\n"
    "  --full-summary           list every function and route at the start, even if there are more than 20 functions\n"
    "  --strict                 treat warnings about the template as errors\n"
    "  --no-sam-local           do not set AWS_SAM_LOCAL=true for the template's functions\n"
    "  --no-authorizers         serve all routes of the template without authorizers, API keys or policies\n"
    "  --permissions MODE       check the template's roles: warn, enforce, enforce-all or off (default: warn)\n"
    "  --dry-run                check the template, print the resulting API calls as JSON lines, and exit\n",

    "\n"
    "Run and debug functions:\n"
    "  --allow-code             run code that is uploaded through the Lambda API\n"
    "  --runtime NAME=COMMAND * shell command that starts a runtime; NAME may be a pattern such as java*\n"
    "  --sdk RUNTIME=DIR *      the last folder in which Python or Node.js functions look for packages, such as boto3;\n"
    "                           for Java, a Maven repository with AWS's runtime client\n"
    "  --layer ARN=PATH *       a folder or zip file with the contents of another account's layer\n"
    "  --no-mounts              run functions in their own folders, without /var/task, /opt and a private /tmp\n"
    "  --lenient                allow function code that fails on AWS, such as require() of an ES module,\n"
    "                           and do not freeze functions between invocations\n"
    "  --debug ID[=PORT] *      run a function under its debugger (Node.js, Python, Java or Go)\n"
    "  --debug-wait             with --debug, start the function's code only when a debugger has attached\n"
    "  --attach NAME=PORT *     let a runtime that you start, for example in a debugger, serve the function NAME;\n"
    "                           start it with AWS_LAMBDA_RUNTIME_API=127.0.0.1:PORT\n"
    "  --programs N             maximum number of concurrent runtime processes (default: 1000)\n"
    "  --handlers FILE.so *     load a shared library of C handlers\n"
    "  --handlers-in-processes  run C handlers in child processes, so that a crash fails only the invocation\n"
    "  --workers N              threads that run C handlers (default: the number of CPUs)\n"
    "  --clock KIND             real (default); virtual, which advances only on POST /_lambdainvoke/clock; or\n"
    "                           virtual-auto, which skips ahead while a client waits for a response\n",

    "\n"
    "Store data and connect to services:\n"
    "  --data DIR               store functions, settings, queues and events in DIR (default: in memory only)\n"
    "  --queue URI              where to store asynchronous events: memory:, sqlite:FILE, or\n"
    "                           postgresql://[USER@]HOST[:PORT]/DATABASE to share them between servers\n"
    "  --emulator URL           emulator (such as ministack or moto) for S3, DynamoDB, SSM and all other services\n"
    "                           that this server does not implement; the template's resources are created there\n"
    "  --emulator-callback URL  URL under which ministack reaches this server to invoke functions, such as\n"
    "                           http://lambdainvoked:9001 (default: that of --listen)\n"
    "  --endpoint NAME=URI *    address of one external service, such as sqs=http://127.0.0.1:9324;\n"
    "                           without --aws, the server contacts only the services that these options name\n"
    "  --aws                    read from and send to real AWS, at the endpoints that ARNs imply, with the\n"
    "                           credentials that an AWS SDK would use; account 000000000000 stays local\n"
    "  --create-in-aws          create the template's resources even at an endpoint of real AWS\n"
    "  --endpoint-keys FILE     credentials for those services, in the format of ~/.aws/credentials;\n"
    "                           the file is read again when it changes\n"
    "  --account ID             AWS account ID in ARNs (default: 000000000000)\n"
    "  --region NAME            AWS region (default: that of samconfig, or us-east-1); stored data keeps\n"
    "                           the account, region and stack name that it was created with\n"
    "  --set NAME=VALUE *       change a setting or quota; see lambdainvoke-limits(7)\n",

    "\n"
    "Listen and authenticate:\n"
    "  --listen ADDR:PORT       address of the Lambda API (default: 127.0.0.1:9001); port 0 picks a free port\n"
    "  --port-file FILE         write ADDR:PORT to FILE when the server is ready\n"
    "  --admin                  enable the web console and the admin routes (loopback addresses only)\n"
    "  --container              run in a container whose ports are published on its host's 127.0.0.1: listen on\n"
    "                           all of the container's addresses, also for --admin, --debug and --attach. Any\n"
    "                           client there can read the functions' variables, so use -p 127.0.0.1:9001:9001\n"
    "  --auth sigv4             require requests to be signed with a key from --credentials\n"
    "  --credentials FILE       accepted access keys, in the format of ~/.aws/credentials\n"
    "  --auth-skew SECONDS      maximum clock skew of a signed request (default: 300)\n"
    "  --no-auth                allow a non-loopback address without --auth\n"
    "  --names NAME[,NAME...]   host names to accept in the Host header, besides localhost and that of --listen\n"
    "  --tls-cert FILE          serve HTTPS with this certificate chain (PEM)\n"
    "  --tls-key FILE           private key of the certificate (PEM)\n"
    "\n"
    "Log to standard error:\n"
    "  --log text|json          log format (default: text)\n"
    "  --log-level LEVEL        error, warning, info (default) or debug; debug includes function logs,\n"
    "                           which --template also shows unless this option is given\n",

    "\n"
    "Timeouts and limits:\n"
    "  --stop-time SECONDS      time for running work to finish during a graceful shutdown (default: 15)\n"
    "  --idle SECONDS           timeout for idle connections (default: 60)\n"
    "  --head-time SECONDS      timeout for receiving the request headers (default: 10)\n"
    "  --head-bytes BYTES       maximum size of the request line and headers (default: 16384)\n"
    "  --line-bytes BYTES       maximum size of the request line (default: 8192)\n"
    "  --body-time SECONDS      maximum pause while receiving a request body (default: 30)\n"
    "  --body-rate BYTES        minimum bytes per second of a body that takes longer than that (default: 1024)\n"
    "  --body-memory MB         memory for all request bodies together (default: a quarter of available memory)\n"
    "  --connections N          maximum number of connections (default: 1024)\n"
    "  --address-connections N  maximum per client address (default: 64, and no limit for loopback)\n"
    "\n"
    "  --help                   print this help\n"
    "  --version                print the version\n"
    "\n"
    "See lambdainvoked(8) for details, and lambdainvoke-routes(7) for the admin routes.\n",
    NULL
};

void help_print(void)
{
    for (int i = 0; help[i]; i++)
        fputs(help[i], stdout);
}
