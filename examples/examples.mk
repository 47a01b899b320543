# examples.mk - the programs: the host, the command line, and the examples; read by the Makefile.

# Debian's libwslay has no file for pkg-config.
HAVE_WSLAY := $(and $(call have,nettle),$(call have,gnutls),$(shell $(CC) $(CPPFLAGS) -E -include wslay/wslay.h -x c /dev/null >/dev/null 2>&1 && echo yes))
HOST_SRC := $(filter-out $(addprefix examples/host/websocket,$(if $(HAVE_WSLAY),_none.c,.c _back.c _event.c _link.c)),$(sort $(wildcard examples/host/*.c)))
CLI_SRC := $(sort $(wildcard examples/cli/*.c))
HOST := $(if $(and $(HOST_SRC),$(HAVE_MHD)),$(O)/lambdainvoked)
CLI := $(if $(CLI_SRC),$(O)/lambdainvoke)
HAVE_SQLITE := $(filter sqlite,$(PARTS_MADE))
HAVE_POSTGRES := $(filter postgres,$(PARTS_MADE))

# Parts that open queues and stores by a URI, or have clients of services: each has a function li_part_NAME. The host loads them when they are
# wanted (parts.c), and the one that reads templates.
HOST_PARTS := $(filter sqlite postgres aws kafka amqp activemq mongo,$(PARTS_MADE))

# The host and the modules that it loads share one copy of the library, the shared one.
HAVE_TLS := $(call have,gnutls)
$(call objects,$(HOST_SRC)): MORE_CPPFLAGS := $(call pkg,cflags,libmicrohttpd gnutls) $(if $(HAVE_TLS),-DHOST_TLS=1) '-DHOST_PARTS=$(foreach p,$(HOST_PARTS),"$(p)"$(comma))'
# With musl, the stack size of the program is also the default of its threads, including those of libmicrohttpd.
$(O)/lambdainvoked: $(call objects,$(HOST_SRC)) $(CORE_SO) $(PARTS_SO)
	$(call say,LD,$@)
	$(Q)$(LINK) $(RPATH) -Wl,-z,stack-size=8388608 -o $@ $(filter %.o,$^) $(filter-out $(foreach p,$(HOST_PARTS) template,%-$(p).so),$(ALL_SO)) $(call pkg,libs,libmicrohttpd gnutls) $(CJSON_LIBS) $(if $(HAVE_WSLAY),-lwslay $(call pkg,libs,nettle)) -ldl

# The page that the host serves is one document of the sources in examples/console, whose comments and indentation stay here; its policy
# names style and script by their hashes.
CONSOLE := examples/console
CONSOLE_JS := $(patsubst %,$(CONSOLE)/%.js,base test code mappings triggers durable events settings main)
plainly = sed -e '/^ *\/\//d' -e 's/^ *//' -e '/^$$/d' $(1) > $(2)
hash = $$(env printf "$$({ echo; cat $(1); } | sha256sum | sed 's/ .*//; s/../\\x&/g')" | base64)
$(call objects,examples/host/page.c): MORE_CPPFLAGS += -I$(O)
$(call objects,examples/host/page.c): $(O)/console.h
$(O)/console.h: $(CONSOLE)/page.html $(CONSOLE)/page.css $(CONSOLE_JS) examples/examples.mk
	$(Q)mkdir -p $(@D) && $(call plainly,$(CONSOLE_JS),$(O)/console.js) && $(call plainly,$(CONSOLE)/page.css,$(O)/console.css) && \
	    sed -i 's/ *\([{};]\) */\1/g; s/: /:/g' $(O)/console.css && \
	    sed -e '/^<style>/r $(O)/console.css' -e '/^<script>/r $(O)/console.js' $< > $(O)/console.html
	$(Q){ echo "#define CONSOLE_STYLE \"'sha256-$(call hash,$(O)/console.css)'\""; \
	    echo "#define CONSOLE_SCRIPT \"'sha256-$(call hash,$(O)/console.js)'\""; \
	    echo "#define CONSOLE_TAG \"$$(sha256sum < $(O)/console.html | cut -c 1-16)\""; \
	    echo 'static const unsigned char console[] = {'; od -An -v -tu1 $(O)/console.html | sed 's/ *\([0-9][0-9]*\)/\1,/g'; echo '};'; } > $@

# What the host gives python3 and node to run.
REPLAY := $(sort $(wildcard examples/host/replay.*[!ch]))
$(call objects,examples/host/command.c): MORE_CPPFLAGS += -I$(O)
$(call objects,examples/host/command.c): $(O)/replay.h
$(O)/replay.h: $(REPLAY) examples/examples.mk
	$(Q)mkdir -p $(@D) && for f in $(REPLAY); do echo "static const char replay_$${f##*.}[] = {"; od -An -v -tu1 $$f | sed 's/ *\([0-9][0-9]*\)/\1,/g'; \
	    echo '0 };'; done > $@

# The command line reads JSON with the library's own scanner.
$(call objects,$(CLI_SRC)): MORE_CPPFLAGS := $(if $(HAVE_SQLITE),-DCLI_SQLITE=1) $(if $(HAVE_POSTGRES),-DCLI_POSTGRES=1)
$(O)/lambdainvoke: $(call objects,$(CLI_SRC)) $(O)/low.a $(CORE_SO) $(PARTS_SO)
	$(call say,LD,$@)
	$(Q)$(LINK) $(RPATH) -o $@ $(filter %.o,$^) $(ALL_SO) $(O)/low.a $(CJSON_LIBS)

# The sources of a folder of examples/ make one program; of these, one module that lambdainvoked loads.
MODULE_DIRS := handlers demo
example_src = $(sort $(wildcard examples/$(1)/*.c examples/$(1)/*.cc))
example_is_cxx = $(filter %.cc,$(call example_src,$(1)))
example_lacks = $(strip $(call lacks,$(call example_src,$(1))) $(if $(call example_is_cxx,$(1)),$(if $(shell command -v $(CXX)),,$(CXX))))
EXAMPLES := $(filter-out host cli python node $(MODULE_DIRS),$(sort $(patsubst examples/%/,%,$(dir $(call example_src,*)))))
EXAMPLES_MADE := $(foreach e,$(EXAMPLES),$(if $(call example_lacks,$(e)),,$(e)))
EXAMPLE_PROGS := $(patsubst %,$(O)/examples/%,$(EXAMPLES_MADE))
MODULES := $(patsubst %,$(O)/examples/%.so,$(MODULE_DIRS))
MODULES_SRC := $(foreach m,$(MODULE_DIRS),$(call example_src,$(m)))

$(foreach e,$(EXAMPLES_MADE),$(eval $(O)/examples/$(e): $(call objects,$(call example_src,$(e))) $(CORE_SO)))
$(EXAMPLE_PROGS):
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(if $(call example_is_cxx,$(@F)),$(LINK_CXX),$(LINK)) $(RPATH_UP) -o $@ $(filter %.o,$^) $(filter %.so,$^) \
	    $(call pkg,libs,$(call asks,$(call example_src,$(@F))))

$(foreach m,$(MODULE_DIRS),$(eval $(O)/examples/$(m).so: $(call objects,$(call example_src,$(m))) $(CORE_SO)))
$(MODULES):
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) $(SHARED) $(RPATH_UP) -o $@ $(filter %.o,$^) $(CORE_SO) $(CJSON_LIBS) -lm
