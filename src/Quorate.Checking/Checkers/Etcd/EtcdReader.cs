namespace Quorate.Checking.Checkers.Etcd;

/// <summary>Parses etcd operations from a history. DESIGN.md lists their fields.</summary>
internal static class EtcdReader
{
    // The model has no rules for these fields, and would misjudge a request that uses any of them.
    private static readonly string[] UnsupportedFields =
    [
        "ignore_value", "ignore_lease", "sort_order", "sort_target", "fragment",
        "min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision",
    ];

    /// <exception cref="HistoryException">An operation or field is unknown, missing or of the wrong type.</exception>
    public static EtcdOperation[] Read(History history) => [.. history.Operations.Select(Read)];

    private static EtcdOperation Read(HistoryOperation source)
    {
        var invoke = new JsonFields(source.Invoke.Line, source.Invoke.Json);
        EtcdRequest request = ParseRequest(invoke, source.Function, isNested: false);
        EtcdResponse? response = source.Outcome == HistoryOutcome.Ok
            ? ParseResponse(new JsonFields(source.Completion!.Line, source.Completion.Json), request, isNested: false)
            : null;
        return new EtcdOperation(source, request, response);
    }

    private static EtcdRequest ParseRequest(in JsonFields json, string function, bool isNested)
    {
        foreach (string name in UnsupportedFields)
        {
            if (json.Has(name)) { throw json.Error($"\"{name}\" is not known to the model etcd; leave such requests out of the history"); }
        }

        return function switch
        {
            "put" => new EtcdRequest.Put(json.GetString("key"), json.GetString("value"), json.GetInt64("lease", 0), json.GetFlag("prev_kv")),
            "delete" => new EtcdRequest.Delete(ParseSpan(json), json.GetFlag("prev_kv")),
            "range" => new EtcdRequest.Range(
                ParseSpan(json),
                json.GetInt64("limit", 0),
                json.GetInt64("revision", 0),
                json.GetFlag("serializable"),
                json.GetFlag("count_only"),
                json.GetFlag("keys_only")),
            "txn" => new EtcdRequest.Txn(
                [.. json.GetObjects("compare", isOptional: true).Select(ParseCompare)],
                [.. json.GetObjects("success", isOptional: true).Select(ParseNested)],
                [.. json.GetObjects("failure", isOptional: true).Select(ParseNested)]),
            "compact" when !isNested => new EtcdRequest.Compact(json.GetInt64("revision")),
            "watch" when !isNested => ParseWatch(json),
            "watch-next" when !isNested => new EtcdRequest.WatchNext(),
            _ => throw json.Error(
                $"\"{function}\" is not an operation of the model etcd, which knows put, delete, range, txn, compact, watch and watch-next"),
        };
    }

    private static EtcdRequest ParseNested(JsonFields json) => ParseRequest(json, json.GetString("f"), isNested: true);

    private static EtcdRequest.Watch ParseWatch(in JsonFields json)
    {
        string[] filters = [.. json.GetStrings("filters")];
        return new EtcdRequest.Watch(
            ParseSpan(json),
            json.GetInt64("start_revision", 0),
            NoPut: filters.Contains("noput"),
            NoDelete: filters.Contains("nodelete"),
            json.GetFlag("prev_kv"));
    }

    private static EtcdRequest.Compare ParseCompare(JsonFields json)
    {
        string target = json.GetString("target");
        string result = json.GetString("result");
        if (target is not ("version" or "create" or "mod" or "value" or "lease"))
        {
            throw json.Error($"the target \"{target}\" must be version, create, mod, value or lease");
        }

        if (result is not ("=" or "!=" or ">" or "<")) { throw json.Error($"the result \"{result}\" must be =, !=, > or <"); }
        return new EtcdRequest.Compare(
            ParseSpan(json),
            target,
            result,
            target == "value" ? 0 : json.GetInt64("value"),
            target == "value" ? json.GetString("value") : "");
    }

    private static KeySpan ParseSpan(in JsonFields json) =>
        new(json.GetString("key"),
            json.Has("range_end") && json.GetString("range_end") is { Length: > 0 } end ? end : null);

    private static EtcdResponse ParseResponse(in JsonFields json, EtcdRequest request, bool isNested)
    {
        long revision = isNested || request is EtcdRequest.Watch or EtcdRequest.WatchNext ? json.GetInt64("revision", 0) : json.GetInt64("revision");
        return request switch
        {
            EtcdRequest.Put =>
                new EtcdResponse.Put(revision, json.Has("prev_kv") ? ParseKv(json.GetObject("prev_kv")) : null),
            EtcdRequest.Delete => new EtcdResponse.Delete(
                revision, json.GetInt64("deleted"),
                json.Has("prev_kvs") ? [.. json.GetObjects("prev_kvs").Select(ParseKv)] : null),
            EtcdRequest.Range range => new EtcdResponse.Range(
                revision,
                [.. json.GetObjects("kvs", isOptional: range.CountOnly).Select(
                    kv => range.KeysOnly ? ParseKeyOnly(kv) : ParseKv(kv))],
                json.GetInt64("count", range.CountOnly ? null : -1),
                json.Has("more") ? json.GetFlag("more") : null),
            EtcdRequest.Txn txn => ParseTxn(json, txn, revision),
            EtcdRequest.Compact => new EtcdResponse.Compact(revision),
            EtcdRequest.Watch => new EtcdResponse.Watch(revision),
            _ => ParseWatchNext(json, revision),
        };
    }

    private static EtcdResponse.Txn ParseTxn(in JsonFields json, EtcdRequest.Txn txn, long revision)
    {
        bool succeeded = json.GetRequiredFlag("succeeded");
        EtcdRequest[] branch = succeeded ? txn.Success : txn.Failure;
        JsonFields[] parts = [.. json.GetObjects("responses", isOptional: branch.Length == 0)];
        return parts.Length == branch.Length
            ? new EtcdResponse.Txn(revision, succeeded, [.. parts.Zip(branch, (part, request) => ParseResponse(part, request, isNested: true))])
            : throw json.Error($"\"responses\" has {parts.Length} parts, and the list that was taken has {branch.Length} operations");
    }

    private static EtcdResponse.WatchNext ParseWatchNext(in JsonFields json, long revision)
    {
        EtcdEvent[] events = [.. json.GetObjects("events", isOptional: true).Select(ParseEvent)];
        bool isProgress = json.GetFlag("progress");
        if (isProgress && (revision == 0 || events.Length > 0)) { throw json.Error("a progress notice has a \"revision\" and no \"events\""); }
        foreach (EtcdEvent e in events) { revision = Math.Max(revision, e.Kv.Mod); }
        return new EtcdResponse.WatchNext(revision, events, isProgress);
    }

    private static EtcdEvent ParseEvent(JsonFields json)
    {
        string type = json.GetString("type");
        return type switch
        {
            "put" =>
                new EtcdEvent(true, ParseKv(json), json.Has("prev_kv") ? ParseKv(json.GetObject("prev_kv")) : null),
            "delete" => new EtcdEvent(
                false,
                new EtcdKv(json.GetString("key"), null, Create: 0, json.GetInt64("mod"), Version: 0, Lease: 0),
                json.Has("prev_kv") ? ParseKv(json.GetObject("prev_kv")) : null),
            _ => throw json.Error($"the event's type \"{type}\" must be put or delete"),
        };
    }

    private static EtcdKv ParseKv(JsonFields json) => ParseKeyOnly(json) with { Value = json.GetString("value") };

    private static EtcdKv ParseKeyOnly(JsonFields json) => new(
        json.GetString("key"), null, json.GetInt64("create"), json.GetInt64("mod"), json.GetInt64("version"), json.GetInt64("lease", -1));
}
