# parts.mk - what the library is made of: the core, the parts beside it, and which of their files are compiled for speed.

# The core, liblambdainvoke: these folders of lib/, and lib/symbols.txt. A part is linked with a copy of the lowest of them.
CORE_SRC := $(sort $(wildcard $(patsubst %,lib/%/*.c, \
	base json broker schedule queue store retry destination engine engine/* trigger source open)))
LOW_SRC := $(filter lib/base/% lib/json/% lib/broker/%,$(CORE_SRC))

# The parts. A row makes liblambdainvoke-NAME of a folder and the symbols.txt in it.
#   uses    parts that it builds on, which stand above it
#   needs   packages, as pkg-config calls them, without which it is left out
#   may     packages that it uses where they are there
#
# name   | folder      | uses     | needs   | may                | what it is, for pkg-config
define PARTS_TABLE
match    | lib/match   |          |         |                    | Event patterns as EventBridge, SNS and event source mappings have them
services | lib/service | match    |         |                    | Triggers of liblambdainvoke: the events and rules of AWS services
samples  | lib/samples |          |         |                    | Sample events of AWS services, from templates with parameters
sources  | lib/lanes   | match    |         |                    | Streams and logs as event sources of liblambdainvoke, and local streams
durable  | lib/durable |          |         |                    | Durable functions of liblambdainvoke: they remember their steps and sleep between them
api      | lib/api     | match services samples sources durable |         | libcjson nettle minizip | The Lambda API of liblambdainvoke: a request in, a response out
template | lib/template | match api |       | libcjson yaml-0.1  | SAM and CloudFormation templates as calls of the Lambda API
aws      | lib/aws     | sources  | libcurl |                    | Clients of AWS services for liblambdainvoke: queues as event sources, and destinations
amqp     | lib/amqp    | sources  | librabbitmq |                | Queues of RabbitMQ as event sources of liblambdainvoke
activemq | lib/activemq | sources | libqpid-proton |             | Queues of ActiveMQ as event sources of liblambdainvoke
mongo    | lib/mongo   | sources  | $(MONGOC) |             | Change streams of DocumentDB and MongoDB as event sources of liblambdainvoke
kafka    | lib/kafka   | sources  | rdkafka |                    | Topics of Apache Kafka as event sources of liblambdainvoke
executor | lib/executor |         |         |                    | Programs in processes of their own, ended with all that they start
sqlite   | lib/sqlite  |          | sqlite3 |                    | A durable queue and store of liblambdainvoke in one SQLite file
postgres | lib/postgres |         | libpq   |                    | A queue and store of liblambdainvoke in PostgreSQL, for many hosts
endef

# Sources that only one kind of a part's library has. A shared one has a copy of what the core hides.
SHARED_services := lib/service/seam.c $(patsubst %,lib/trigger/%.c,form retry shape template option_error)
STATIC_services := lib/service/seam_static.c
SHARED_sources := $(patsubst %,lib/source/%.c,batch event_log event_sqs report wanted)
SHARED_api := lib/engine/names.c
SHARED_aws := lib/source/event_sqs.c
SHARED_kafka := lib/source/event_log.c
SHARED_samples := lib/trigger/template.c
# What a part's sources are told.
CPPFLAGS_api := $(if $(HAVE_CODE),-DLII_HAVE_CODE=1)
CPPFLAGS_template := $(if $(call have,yaml-0.1),-DLII_HAVE_YAML=1)

# Where CFLAGS say -O2, files of the library are made small instead, except for these: they are what the bench measures.
FAST_SRC := $(wildcard lib/api/*.c lib/api/*/*.c lib/template/*.c lib/match/*.c lib/sqlite/*.c lib/postgres/*.c lib/lanes/*.c lib/kafka/*.c lib/durable/*.c) $(patsubst %,lib/%.c, \
	$(addprefix base/,buf chunks clock crc_table heap id) \
	$(addprefix json/,check scan short write) \
	$(addprefix queue/,memory memory_put) \
	$(addprefix schedule/,calendar civil zone) \
	$(addprefix engine/call/,wait_fast) \
	$(addprefix engine/event/,accept_fast attempt_fast))
$(foreach f,$(filter-out $(wildcard $(FAST_SRC)),$(FAST_SRC)),$(error lib/parts.mk has $(f) compiled for speed, and there is no such file))
SMALL := $(if $(filter -O2,$(CFLAGS)),$(shell $(CC) -Oz -E -x c /dev/null >/dev/null 2>&1 && echo -Oz || echo -Os))
# GCC copies code for speed there too, and leaves gaps between tables: 2 % of the core. Clang has no such flags.
SMALLER := -fno-thread-jumps -fno-move-loop-invariants -fno-caller-saves -fno-tree-dominator-opts -fno-tree-tail-merge -malign-data=abi
SMALL += $(if $(SMALL),$(shell $(CC) -Werror $(SMALLER) -x c -c -o /dev/null /dev/null 2>/dev/null && echo '$(SMALLER)'))
# In the core the fast ones stand close, too: their loops are aligned, and neither functions nor each target of a jump.
DENSE := -fno-align-jumps -fno-align-labels -fno-align-functions -malign-data=abi
DENSE := $(if $(SMALL),$(shell $(CC) -Werror $(DENSE) -x c -c -o /dev/null /dev/null 2>/dev/null && echo '$(DENSE)'))
# $(1): a source of the library
size_flags = $(if $(filter $(FAST_SRC),$(1)),$(if $(filter $(CORE_SRC),$(1)),$(DENSE)),$(SMALL))
# Libraries carry no unwind tables (a fifth of their size; debuggers have .debug_frame), unless UNWIND=1; and of a shared one
# the linker leaves out what nothing in it calls.
UNWOUND := $(if $(or $(SAN),$(UNWIND)),,-fno-asynchronous-unwind-tables) $(if $(SAN),,-ffunction-sections -fdata-sections)

# ---- how the table is read: a row is one word, with ~ for a space

PARTS_ROWS := $(subst $(newline),$(space),$(subst $(space),~,$(PARTS_TABLE)))
cell = $(strip $(subst ~,$(space),$(word $(2),$(subst |,$(space),$(1)))))
PARTS := $(foreach row,$(PARTS_ROWS),$(call cell,$(row),1))
# $(1): a part, in all that follow
part_cell = $(call cell,$(filter $(1)~% $(1)|%,$(PARTS_ROWS)),$(2))
part_dir = $(call part_cell,$(1),2)
part_uses = $(call part_cell,$(1),3)
part_lacks = $(strip $(foreach p,$(call part_cell,$(1),4),$(if $(call have,$(p)),,$(p))))
part_packages = $(strip $(call part_cell,$(1),4) $(foreach p,$(call part_cell,$(1),5),$(if $(call have,$(p)),$(p))))
part_about = $(call part_cell,$(1),6)
part_own = $(sort $(wildcard $(call part_dir,$(1))/*.c $(call part_dir,$(1))/*/*.c))
part_src = $(filter-out $(SHARED_$(1)) $(STATIC_$(1)),$(call part_own,$(1)))
PARTS_MADE := $(foreach p,$(PARTS),$(if $(call part_lacks,$(p)),,$(p)))
PARTS_SRC := $(sort $(foreach p,$(PARTS_MADE),$(call part_own,$(p))))

# ---- how a part is made

part_so = $(patsubst %,$(O)/liblambdainvoke-%.so,$(1))
# $(1): a part, the shared libraries that it uses
define part
$(call objects,$(call part_own,$(1))): MORE_CPPFLAGS := $(CPPFLAGS_$(1)) $(filter-out $(CJSON_CFLAGS),$(call pkg,cflags,$(call part_packages,$(1))))
$(O)/liblambdainvoke-$(1).a: $(call objects,$(call part_src,$(1)) $(STATIC_$(1))) $(O)/sources
$(call part_so,$(1)): $(call objects,$(call part_src,$(1)) $(SHARED_$(1))) $(O)/$(1).map $(2) $(O)/low.a $(O)/sources
$(call part_so,$(1)): private LIBS = $$(RPATH) $(2) $(O)/low.a $(call pkg,libs,$(call part_packages,$(1))) -lm
$(O)/$(1).map: $(call part_dir,$(1))/symbols.txt
$(O)/lambdainvoke-$(1).pc: private ABOUT := $(call part_about,$(1))
$(O)/lambdainvoke-$(1).pc: private REQUIRES := $(foreach u,$(call part_uses,$(1)),lambdainvoke-$(u) = $(VERSION)$(comma) )lambdainvoke = $(VERSION)
$(O)/lambdainvoke-$(1).pc: private PACKAGES := $(call part_packages,$(1))
endef
$(foreach p,$(PARTS_MADE),$(eval $(call part,$(p),$(call part_so,$(call part_uses,$(p))) $(CORE_SO))))
