/* consumer.cc - prints the records of a Kafka topic, or of a RabbitMQ or SQS queue, until SIGTERM or Ctrl-C. To make it
 * your own consumer, replace handle(). man/guide/consume.md explains the calls. */
#include <lambdainvoke/amqp.h>
#include <lambdainvoke/aws.h>
#include <lambdainvoke/kafka.h>
#include <lambdainvoke/lambdainvoke.hpp>

#include <charconv>
#include <iostream>
#include <mutex>

static const char usage[] =
    "usage: consumer ADDRESS NAME [OPTION VALUE]...\n"
    "Prints and acknowledges each record of the topic or queue NAME.\n"
    "  ADDRESS              kafka://HOST:PORT, amqp[s]://HOST, http[s]://SQS_ENDPOINT, or sqs:// for AWS\n"
    "  --group NAME         the consumer group, which Kafka requires\n"
    "  --parallel N         records that run at once (default: 16)\n"
    "  --attempts N         of a record (default: no limit)\n"
    "  --dead-letters NAME  the topic or queue for bad records\n"
    "  --timeout SECONDS    of one attempt (default: 30)\n"
    "  --poison VALUE       fail each record that has this value; it is retried only with --attempts\n";

struct settings {
    lambdainvoke::consume_options options = lambdainvoke::consume_options().timeout(std::chrono::seconds(30));
    uint32_t workers = 16;
    std::optional<std::string> poison;
    bool has_attempts = false;
};

/* no_retry makes a dead letter, and any other exception a retry. */
static void handle(const lambdainvoke::record &record, const settings &given)
{
    static std::mutex output;

    const bool is_poison = given.poison && record.value() == *given.poison;
    if (is_poison && given.has_attempts)
        throw std::runtime_error("the record is poison");
    if (is_poison)
        throw lambdainvoke::no_retry("the record is poison");
    const std::lock_guard<std::mutex> lock(output);
    std::cout << record.key() << '\t' << record.value();
    for (const auto &header : record.headers())
        std::cout << '\t' << header.name << '=' << header.value;
    if (!(std::cout << '\n' << std::flush))
        throw std::runtime_error("cannot write to the standard output");
}

static const li_part *part_of(std::string_view address)
{
    const std::string_view scheme = address.substr(0, address.find("://"));

    if (scheme == "kafka")
        return li_part_kafka();
    if (scheme == "amqp" || scheme == "amqps")
        return li_part_amqp();
    if (scheme == "http" || scheme == "https" || address == "sqs://")
        return li_part_aws();
    throw std::invalid_argument("the address must begin with kafka://, amqp[s]:// or http[s]://, or be sqs://");
}

static uint32_t number_of(const std::string &option, const std::string &text)
{
    const char *end = text.data() + text.size();
    uint32_t number = 0;

    if (std::from_chars(text.data(), end, number).ptr != end || number == 0)
        throw std::invalid_argument(option + " must be a positive number, but is \"" + text + "\"");
    return number;
}

static void set_option(settings &given, const std::string &option, const std::string &value)
{
    if (option == "--attempts")
        given.has_attempts = true;
    if (option == "--group")
        given.options.group(value);
    else if (option == "--parallel")
        given.workers = number_of(option, value);
    else if (option == "--attempts")
        given.options.attempts(number_of(option, value));
    else if (option == "--dead-letters")
        given.options.dead_letters(value);
    else if (option == "--timeout")
        given.options.timeout(std::chrono::seconds(number_of(option, value)));
    else if (option == "--poison")
        given.poison = value;
    else
        throw std::invalid_argument("unknown option " + option + "; run without arguments for the usage");
}

/* Returns the exit status. The engine's destructor commits, and leaves the group. */
static int consume(const std::string &address, const std::string &name, settings given)
{
    lambdainvoke::engine engine(given.workers);
    const auto handler = [&given](const lambdainvoke::record &record) { handle(record, given); };
    engine.consume(part_of(address), address == "sqs://" ? "" : address, name, handler,
                   given.options.parallel(given.workers));
    return engine.serve();
}

int main(int argc, char **argv)
{
    if (argc < 3 || argc % 2 == 0) {
        std::cerr << usage;
        return 2;
    }
    try {
        settings given;
        for (int i = 3; i < argc; i += 2)
            set_option(given, argv[i], argv[i + 1]);
        return consume(argv[1], argv[2], given);
    } catch (const std::exception &failure) {
        std::cerr << "consumer: " << failure.what() << '\n';
        return 1;
    }
}
