/* sdk_probe.cc - the probe of cases.py in C++, with the AWS SDK. As in a main of GoogleTest, that starts before the first test. */
#include <lambdainvoke/test.hpp>

#include <aws/core/Aws.h>
#include <aws/core/auth/AWSCredentialsProviderChain.h>
#include <aws/sqs/SQSClient.h>
#include <aws/sqs/model/ListQueuesRequest.h>

#include <cstdlib>
#include <iostream>
#include <thread>

static void probe(const std::string &place)
{
    Aws::Client::ClientConfiguration config;
    config.region = "us-east-1";
    config.caFile = std::getenv("AWS_CA_BUNDLE");
    const std::string key = Aws::Auth::DefaultAWSCredentialsProviderChain().GetAWSCredentials().GetAWSAccessKeyId();
    const auto outcome = Aws::SQS::SQSClient(config).ListQueues({});
    const std::string result = outcome.IsSuccess() ? "ok " + outcome.GetResult().GetQueueUrls().at(0)
                                                   : outcome.GetError().GetMessage();
    std::cout << "probe " << place << " " << key << " " << result << std::endl;
}

static void probe_profile()
{
    const std::string key =
        Aws::Auth::ProfileConfigFileAWSCredentialsProvider("work").GetAWSCredentials().GetAWSAccessKeyId();
    std::cout << "probe profile " << (key.empty() ? "none" : key) << " -" << std::endl;
}

static int run_test()
{
    lambdainvoke::test app;
    probe("test");
    app.function("probe", [](std::string_view) { probe("handler"); });
    app.invoke("probe", "{}");
    std::thread(probe, "thread").join();
    probe_profile();
    return std::system("$CLIENT child greet"); // NOLINT: it is the user's test that runs a shell
}

int main()
try {
    Aws::InitAPI({});
    const int status = run_test();
    probe("after");
    return status != 0 || std::atexit([] {
                              probe("exit");
                              Aws::ShutdownAPI({});
                          }) != 0;
} catch (const std::exception &failure) {
    std::cout << failure.what() << "\n";
    return 1;
}
