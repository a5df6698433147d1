using System.Text;
using System.Text.Json;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The JSON commands that only read. Each treats absent keys and paths in its own way, as in Redis.</summary>
internal static class JsonReads
{
    private const string NoPath = JsonRefusalException.NoPath;

    public static void Get(JsonCall json)
    {
        (Call call, JsonLayout? layout) = (json.Call, null);
        var paths = new OrderedDictionary<string, JsonPath>(StringComparer.Ordinal);
        int count = 0;
        for (int i = 2; i < call.Count; i++)
        {
            if (call.Is(i, "INDENT"u8)) { (layout ??= new()).Indent = Option(++i); }
            else if (call.Is(i, "NEWLINE"u8)) { (layout ??= new()).Newline = Option(++i); }
            else if (call.Is(i, "SPACE"u8)) { (layout ??= new()).Space = Option(++i); }
            else if (call.Is(i, "FORMAT"u8)) { throw new JsonRefusalException("ERR FORMAT argument is not supported"); }
            else if (!call.Is(i, "NOESCAPE"u8))
            {
                JsonPath path = json.Path(i);
                paths[Encoding.UTF8.GetString(call[i])] = path;
                count++;
            }
        }

        if (json.Open() is not { IsThere: true } entry)
        {
            json.Reply.Null();
            return;
        }

        JsonItem root = json.Load(entry);
        bool isSingle = paths.Values.All(static path => path.IsSingle);
        JsonItem result = count > 1 ? json.New("{}"u8) : root;
        foreach ((string name, JsonPath path) in paths)
        {
            JsonItem found = Find(json, root, path, isSingle) ?? throw new JsonRefusalException(NoPath);
            if (count == 1) { result = found; }
            else { result.Add(JsonText.Quote(Encoding.UTF8.GetBytes(name)), found.ToText()); }
        }

        ByteWriter text = json.Budget.NewBuffer();
        result.Write(text, layout, 0);
        json.Reply.Bulk(text.Written);

        ReadOnlyMemory<byte> Option(int index) =>
            index < call.Count ? call.Words.Memory(index) : throw new JsonRefusalException(Errors.Arity("json.get"));
    }

    public static void GetMany(JsonCall json)
    {
        Call call = json.Call;
        JsonPath path = json.Path(call.Count - 1);
        var texts = new List<byte[]?>();
        for (int i = 1; i < call.Count - 1; i++)
        {
            long before = call.Data.Memory.Working;
            call.Data.Begin();
            Entry entry = call.Open(i);
            JsonItem? root = entry.Head.Type == KeyType.Json ? json.Load(entry) : null;
            json.Budget.Skip(root?.ToText().Length ?? 0);
            ReadOnlyMemory<byte>? text = root is null ? null : Find(json, root, path, path.IsSingle)?.ToText();
            call.Data.Memory.Working = before;
            texts.Add(text is { } found ? call.Data.Memory.Copy(found.Span) : null);
        }

        json.Reply.Array(texts.Count);
        foreach (byte[]? text in texts)
        {
            if (text is null) { json.Reply.Null(); }
            else { json.Reply.Bulk(text); }
        }
    }

    public static void Type(JsonCall json)
    {
        (Entry entry, JsonPath path) = (json.Open(), json.Path());
        List<JsonItem>? matches = entry.IsThere ? path.Select(json.Load(entry)) : null;
        if (json.Reply.Protocol == 3) { json.Reply.Array(1); }
        ReplyEach(json, path, matches, noMatch: null, item => json.Reply.Bulk(item.Kind switch
        {
            JsonValueKind.Object => "object",
            JsonValueKind.Array => "array",
            JsonValueKind.String => "string",
            JsonValueKind.Number => item.IsInteger ? "integer" : "number",
            JsonValueKind.Null => "null",
            _ => "boolean",
        }));
    }

    public static void Resp(JsonCall json)
    {
        (Entry entry, JsonPath path) = (json.Open(), json.Path());
        ReplyEach(json, path, entry.IsThere ? path.Select(json.Load(entry)) : null, NoPath, item => Resp(json, item));
    }

    public static void Memory(JsonCall json)
    {
        (Entry entry, JsonPath path) = (json.Open(2), json.Path(3));
        List<JsonItem> matches = entry.IsThere ? path.Select(json.Load(entry)) : [];
        if (!entry.IsThere && path.IsSingle) { json.Reply.Integer(0); }
        else { ReplyEach(json, path, matches, NoPath, item => json.Reply.Integer(item.ToText().Length)); }
    }

    public static void StringLength(JsonCall json) => Inspect(
        json, json.Open(), JsonValueKind.String, NoPath, JsonRefusalException.Expected("string"),
        item => json.Reply.Integer(item.Unquote().Length));

    public static void ArrayLength(JsonCall json) => Inspect(
        json, json.Open(), JsonValueKind.Array, NoPath, JsonRefusalException.NoPathOr("not an array"),
        item => json.Reply.Integer(item.CountChildren()));

    public static void ObjectLength(JsonCall json) => Inspect(
        json, json.Open(), JsonValueKind.Object, noMatch: null, JsonRefusalException.Expected("object"),
        item => json.Reply.Integer(item.CountChildren()));

    public static void ObjectKeys(JsonCall json) => Inspect(
        json, json.Open(), JsonValueKind.Object, noMatch: null, JsonRefusalException.NoPathOr("not an object"), item =>
        {
            json.Reply.Array(item.Children.Count);
            foreach (JsonItem member in item.Children) { ReplyName(json, member); }
        });

    public static void ArrayIndex(JsonCall json)
    {
        (JsonItem wanted, long start, long end) = (json.Value(3), json.Integer(4), json.Integer(5));
        if (json.Open() is not { IsThere: true } entry) { throw new JsonRefusalException(NoPath); }
        Inspect(json, entry, JsonValueKind.Array, NoPath, JsonRefusalException.Expected("array"), array =>
        {
            JsonElements? elements = array.ScanElements();
            int count = elements?.Count ?? array.Children.Count;
            int from = Math.Min(JsonStep.Clamp(start, count), Math.Max(0, count - 1));
            int to = end == 0 ? count : JsonStep.Clamp(end, count);
            int at = from;
            while (at < to && !IsWanted(at)) { at++; }
            json.Reply.Integer(at < to ? at : -1);

            bool IsWanted(int index)
            {
                if (elements is null) { return wanted.IsSameAs(array.Children[index]); }
                json.Budget.Step();
                return wanted.IsSameAs(elements.Slice(index, index + 1));
            }
        });
    }

    /// <summary>Replies with a number in the protocol's own types.</summary>
    public static void ReplyNumber(ReplyWriter reply, JsonItem number)
    {
        if (number.Integer is { } integer && integer <= long.MaxValue) { reply.Integer((long)integer); }
        else { reply.Double(number.Number); }
    }

    private static JsonItem? Find(JsonCall json, JsonItem root, JsonPath path, bool isSingle) =>
        isSingle ? path.Select(root).FirstOrDefault() : json.NewArray(path.Select(root));

    // The two errors are for the legacy syntax only.
    private static void Inspect(
        JsonCall json, Entry entry, JsonValueKind kind, string? noMatch, string wrongKind, Action<JsonItem> reply)
    {
        JsonPath path = json.Path();
        ReplyEach(json, path, !entry.IsThere && path.IsSingle ? null : path.Select(json.Load(entry)), noMatch, item =>
        {
            if (item.Kind == kind) { reply(item); }
            else if (path.IsSingle) { json.Reply.Error(wrongKind); }
            else { json.Reply.Null(); }
        });
    }

    private static void ReplyEach(
        JsonCall json, JsonPath path, List<JsonItem>? matches, string? noMatch, Action<JsonItem> reply)
    {
        if (matches is not null && !path.IsSingle)
        {
            json.Reply.Array(matches.Count);
            matches.ForEach(reply);
        }
        else if (matches is [var first, ..]) { reply(first); }
        else if (matches is null || noMatch is null) { json.Reply.Null(); }
        else { json.Reply.Error(noMatch); }
    }

    private static void ReplyName(JsonCall json, JsonItem member)
    {
        json.Budget.Step();
        json.Budget.Spend(member.Name.Length);
        json.Reply.Bulk(JsonText.Unquote(member.Name.Span));
    }

    private static void Resp(JsonCall json, JsonItem item)
    {
        json.Budget.Step();
        if (item.Kind == JsonValueKind.Null) { json.Reply.Null(); }
        else if (item.Kind == JsonValueKind.True) { json.Reply.Simple(item.ToText().Span); }
        else if (item.Kind == JsonValueKind.String) { json.Reply.Bulk(item.Unquote()); }
        else if (item.Kind == JsonValueKind.Number) { ReplyNumber(json.Reply, item); }
        else
        {
            bool isObject = item.Kind == JsonValueKind.Object;
            json.Reply.Array(1 + (item.Children.Count * (isObject ? 2 : 1)));
            json.Reply.Simple(isObject ? "{"u8 : "["u8);
            foreach (JsonItem child in item.Children)
            {
                if (isObject) { ReplyName(json, child); }
                Resp(json, child);
            }
        }
    }
}
