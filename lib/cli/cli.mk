# cli.mk - builds lambdainvoke, the command-line tool.

CLI_SRC := $(call sources_in,cli)
CLI := $(O)/lambdainvoke

# Without libcurl the commands that talk to a server fail with an explanation, and all others work. So does `jobs web`
# without libmicrohttpd.
HAVE_CURL := $(call have,libcurl)
$(call objects,$(CLI_SRC)): MORE_CPPFLAGS := $(if $(HAVE_SQLITE),-DCLI_SQLITE=1) $(if $(HAVE_POSTGRES),-DCLI_POSTGRES=1) \
	$(if $(HAVE_CURL),-DCLI_CURL=1 $(call pkg,cflags,libcurl)) $(if $(HAVE_MHD),-DCLI_WEB=1 -I$(O) $(call pkg,cflags,libmicrohttpd))
$(O)/lambdainvoke: $(call objects,$(CLI_SRC)) $(O)/low.a $(CORE_SO) $(PARTS_SO)
	$(call say,LD,$@)
	$(Q)$(LINK) $(RPATH) -o $@ $(filter %.o,$^) $(ALL_SO) $(O)/low.a $(CJSON_LIBS) $(call pkg,libs,libcurl libmicrohttpd)

# The page of `lambdainvoke jobs FILE web` builds on the stylesheet and the helpers of the web console.
$(call objects,lib/cli/jobs_web.c): $(O)/jobs_page.h
$(O)/jobs_page.h: $(CONSOLE)/page.css $(CONSOLE_BASE) $(wildcard lib/cli/page/*) lib/server/server.mk
	$(embed_page)
