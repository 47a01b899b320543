# parts.mk - what the libraries are made of. All code that needs only libc is in the core; a part is an optional library that exists
# because of a third-party dependency. examples/single-file/amalgamate.py reads CORE_SRC, LOW_SRC and the table too.

# The core, liblambdainvoke, exports what lib/symbols.txt lists.
sources_in = $(sort $(wildcard $(foreach d,$(1),lib/$(d)/*.c lib/$(d)/*/*.c)))
CORE_SRC := $(call sources_in,base json iam schedule match backend engine program trigger service samples mapping durable explore wiring kit control executor connector/access connector/mq) lib/open.c lib/jobs.c
# The core does not export its utilities, so each shared part and each program links the ones that it uses (low.a).
LOW_SRC := $(call sources_in,base json iam connector/access connector/mq)

# The parts. A row makes liblambdainvoke-NAME of a folder and the symbols.txt in it.
#   uses    parts that it builds on, which stand above it
#   needs   packages, as pkg-config calls them, without which it is left out
#   may     packages that it uses where they are there
#
# name   | folder                 | uses | needs          | may                     | what it is, for pkg-config
define PARTS_TABLE
api      | lib/api                |      |                | libcjson nettle minizip | The Lambda API of liblambdainvoke: a request in, a response out
template | lib/template           | api  |                | libcjson yaml-0.1       | SAM and CloudFormation templates as calls of the Lambda API
aws      | lib/connector/aws      |      | libcurl        |                         | Clients of AWS services for liblambdainvoke: queues as event sources, and destinations
amqp     | lib/connector/rabbitmq |      | librabbitmq    |                         | Queues of RabbitMQ as event sources of liblambdainvoke
activemq | lib/connector/activemq |      | libqpid-proton |                         | Queues of ActiveMQ as event sources of liblambdainvoke
mongo    | lib/connector/mongo    |      | $(MONGOC)      |                         | Change streams of DocumentDB and MongoDB as event sources of liblambdainvoke
kafka    | lib/connector/kafka    |      | rdkafka        |                         | Topics of Apache Kafka as event sources of liblambdainvoke
sqlite   | lib/storage/sqlite     |      | sqlite3        |                         | A durable queue and store of liblambdainvoke in one SQLite file
postgres | lib/storage/postgres   |      | libpq          |                         | A queue and store of liblambdainvoke in PostgreSQL, for many hosts
endef

# What a part's sources are told.
CPPFLAGS_api := $(if $(HAVE_CODE),-DLII_HAVE_CODE=1)
CPPFLAGS_template := $(if $(call have,yaml-0.1),-DLII_HAVE_YAML=1)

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
part_src = $(sort $(wildcard $(call part_dir,$(1))/*.c $(call part_dir,$(1))/*/*.c))
PARTS_MADE := $(foreach p,$(PARTS),$(if $(call part_lacks,$(p)),,$(p)))
HAVE_SQLITE := $(filter sqlite,$(PARTS_MADE))
HAVE_POSTGRES := $(filter postgres,$(PARTS_MADE))
PARTS_SRC := $(sort $(foreach p,$(PARTS_MADE),$(call part_src,$(p))))

# ---- how a part is made

part_so = $(patsubst %,$(O)/liblambdainvoke-%.so,$(1))
# $(1): a part, the shared libraries that it uses
define part
$(call objects,$(call part_src,$(1))): MORE_CPPFLAGS := $(CPPFLAGS_$(1)) $(filter-out $(CJSON_CFLAGS),$(call pkg,cflags,$(call part_packages,$(1))))
$(O)/liblambdainvoke-$(1).a: $(call objects,$(call part_src,$(1))) $(O)/sources
$(call part_so,$(1)): $(call objects,$(call part_src,$(1))) $(O)/$(1).map $(2) $(O)/low.a $(O)/sources
$(call part_so,$(1)): private LIBS = $$(RPATH) $(2) $(O)/low.a $(call pkg,libs,$(call part_packages,$(1))) -lm
$(O)/$(1).map: $(call part_dir,$(1))/symbols.txt
$(O)/lambdainvoke-$(1).pc: private ABOUT := $(call part_about,$(1))
$(O)/lambdainvoke-$(1).pc: private REQUIRES := $(foreach u,$(call part_uses,$(1)),lambdainvoke-$(u) = $(VERSION)$(comma) )lambdainvoke = $(VERSION)
$(O)/lambdainvoke-$(1).pc: private PACKAGES := $(call part_packages,$(1))
endef
$(foreach p,$(PARTS_MADE),$(eval $(call part,$(p),$(call part_so,$(call part_uses,$(p))) $(CORE_SO))))
