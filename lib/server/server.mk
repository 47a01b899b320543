# server.mk - builds lambdainvoked.

# Debian's libwslay has no file for pkg-config.
HAVE_WSLAY := $(and $(call have,nettle),$(call have,gnutls),$(shell $(CC) $(CPPFLAGS) -E -include wslay/wslay.h -x c /dev/null >/dev/null 2>&1 && echo yes))
HOST_SRC := $(filter-out $(patsubst %,lib/server/websocket/%.c,$(if $(HAVE_WSLAY),none,handshake frames events management)),$(call sources_in,server))
HOST := $(if $(and $(HOST_SRC),$(HAVE_MHD)),$(O)/lambdainvoked)

# Parts that open queues and stores by a URI, or have clients of services: each has a function li_part_NAME. The server loads them only
# when an option needs them (common/parts.c).
SERVER_PARTS := $(filter sqlite postgres aws kafka amqp activemq mongo,$(PARTS_MADE))

# The server and the modules that it loads share one copy of the library, the shared one.
HAVE_TLS := $(call have,gnutls)
$(call objects,$(HOST_SRC)): MORE_CPPFLAGS := $(call pkg,cflags,libmicrohttpd gnutls) $(if $(HAVE_TLS),-DSERVER_TLS=1) '-DSERVER_PARTS=$(foreach p,$(SERVER_PARTS),"$(p)"$(comma))'
# With musl, the stack size of the program is also the default of its threads, including those of libmicrohttpd.
$(O)/lambdainvoked: $(call objects,$(HOST_SRC)) $(O)/low.a $(CORE_SO) $(PARTS_SO)
	$(call say,LD,$@)
	$(Q)$(LINK) $(RPATH) -Wl,-z,stack-size=8388608 -o $@ $(filter %.o,$^) $(filter-out $(foreach p,$(SERVER_PARTS),%-$(p).so),$(ALL_SO)) \
	    $(O)/low.a $(call pkg,libs,libmicrohttpd gnutls) $(CJSON_LIBS) $(if $(HAVE_WSLAY),-lwslay $(call pkg,libs,nettle)) -ldl

# The web console is one HTML document, joined from the files in lib/server/console. Its Content-Security-Policy names the style and the
# script by their hashes.
CONSOLE := lib/server/console
CONSOLE_BASE := $(patsubst %,$(CONSOLE)/%.js,base dom controls)
CONSOLE_JS := $(CONSOLE_BASE) $(patsubst %,$(CONSOLE)/%.js,names polled drafts payloads logs test zip code mappings resources triggers simulate durable events conflicts settings versions deleted permissions invocations route_form problems routes diagram main)
hash = $$(env printf "$$({ echo; cat $(1); } | sha256sum | sed 's/ .*//; s/../\\x&/g')" | base64)
# The recipe for a header with the page whose HTML, CSS and JavaScript files are the prerequisites. cli.mk uses it too.
define embed_page
$(Q)mkdir -p $(@D) && cat $(filter %.js,$^) > $(@:.h=.js) && cat $(filter %.css,$^) > $(@:.h=.css) && \
    sed -e '/^<style>/r $(@:.h=.css)' -e '/^<script>/r $(@:.h=.js)' $(filter %.html,$^) > $(@:.h=.html)
$(Q){ echo "#define PAGE_STYLE \"'sha256-$(call hash,$(@:.h=.css))'\""; \
    echo "#define PAGE_SCRIPT \"'sha256-$(call hash,$(@:.h=.js))'\""; \
    echo "#define PAGE_TAG \"$$(sha256sum < $(@:.h=.html) | cut -c 1-16)\""; \
    echo 'static const unsigned char page[] = {'; od -An -v -tu1 $(@:.h=.html) | sed 's/ *\([0-9][0-9]*\)/\1,/g'; echo '};'; } > $@
endef
$(call objects,lib/server/http/console.c): MORE_CPPFLAGS += -I$(O)
$(call objects,lib/server/http/console.c): $(O)/console.h
$(O)/console.h: $(CONSOLE)/page.html $(CONSOLE)/page.css $(CONSOLE_JS) lib/server/server.mk
	$(embed_page)

# The runtime clients and the other scripts that start Python and Node.js functions are embedded in the server.
SCRIPTS := $(sort $(wildcard $(addprefix lib/server/runtime/scripts/,*.py *.cjs *.mjs python/*.py python/*/*.py)))
$(call objects,lib/server/runtime/scratch.c): MORE_CPPFLAGS += -I$(O)
$(call objects,lib/server/runtime/scratch.c): $(O)/scripts.h
$(O)/scripts.h: $(SCRIPTS) lib/server/server.mk
	$(Q)mkdir -p $(@D) && { echo 'static const struct { const char *name; size_t len; const unsigned char *text; } scripts[] = {'; for f in $(SCRIPTS); do \
	    echo "{ \"$${f#*/scripts/}\", $$(wc -c < $$f), (const unsigned char[]){"; od -An -v -tu1 $$f | sed 's/ *\([0-9][0-9]*\)/\1,/g'; echo '} },'; done; echo '};'; } > $@
