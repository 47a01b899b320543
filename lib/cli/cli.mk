# cli.mk - builds lambdainvoke, the command-line tool.

CLI_SRC := $(call sources_in,cli)
CLI := $(O)/lambdainvoke

# Without libcurl the commands that talk to a server fail with an explanation, and all others work.
HAVE_CURL := $(call have,libcurl)
$(call objects,$(CLI_SRC)): MORE_CPPFLAGS := $(if $(HAVE_SQLITE),-DCLI_SQLITE=1) $(if $(HAVE_POSTGRES),-DCLI_POSTGRES=1) \
	$(if $(HAVE_CURL),-DCLI_CURL=1 $(call pkg,cflags,libcurl))
$(O)/lambdainvoke: $(call objects,$(CLI_SRC)) $(O)/low.a $(CORE_SO) $(PARTS_SO)
	$(call say,LD,$@)
	$(Q)$(LINK) $(RPATH) -o $@ $(filter %.o,$^) $(ALL_SO) $(O)/low.a $(CJSON_LIBS) $(call pkg,libs,libcurl)
