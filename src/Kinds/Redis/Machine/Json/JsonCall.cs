using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>A JSON command while it runs. Its methods throw <see cref="JsonRefusalException"/> to refuse it.</summary>
internal sealed class JsonCall(Call call)
{
    public Call Call => call;

    public ReplyWriter Reply => call.Reply;

    public WorkBudget Budget { get; } = new(call.Data);

    /// <summary>Stores canonical text that is within the limits, and keeps the key's TTL.</summary>
    public static void Store(Dataset data, Entry entry, ReadOnlySpan<byte> text)
    {
        (entry.Head.Type, entry.Head.Count) = (KeyType.Json, 1);
        data.Save(entry, text);
    }

    /// <summary>Looks up a key that must be a document if it exists.</summary>
    public Entry Open(int index = 1) => call.Open(index) is { Head.Type: KeyType.Json or KeyType.None } entry
        ? entry
        : throw new JsonRefusalException(Errors.WrongType);

    /// <summary>Reads a document that must exist.</summary>
    public JsonItem Load(Entry entry) => entry.IsThere
        ? new JsonItem(call.Data.Memory.Copy(entry.Body), Budget)
        : throw new JsonRefusalException(JsonRefusalException.NoKey);

    /// <summary>Parses a path. If the command has no such word, it is the root in the legacy syntax.</summary>
    public JsonPath Path(int index = 2) => JsonPathParser.Parse(index < call.Count ? call[index] : "."u8, Budget);

    /// <summary>Parses a value.</summary>
    public JsonItem Value(int index) => JsonText.Parse(call[index], Budget);

    /// <summary>Parses an integer, if the command has such a word.</summary>
    public long Integer(int index, long absent = 0) => index >= call.Count ? absent
        : Numbers.TryInteger(call[index], out long value) ? value
        : throw new JsonRefusalException(Errors.NotAnInteger);

    /// <summary>Creates a value from canonical text.</summary>
    public JsonItem New(ReadOnlySpan<byte> text) => new(call.Data.Memory.Copy(text), Budget);

    /// <summary>Creates an array.</summary>
    public JsonItem NewArray(IEnumerable<JsonItem> elements)
    {
        JsonItem array = New("[]"u8);
        array.Children.AddRange(elements);
        return array;
    }

    /// <summary>Returns the text of a document, if it can be stored.</summary>
    public ReadOnlyMemory<byte> Finish(JsonItem root)
    {
        ReadOnlyMemory<byte> text = root.ToText();
        Budget.Spend(text.Length);
        JsonText.CheckLimits(text.Span);
        return text;
    }

    /// <summary>Stores what <see cref="Finish"/> returned. The command must not use its budget afterwards.</summary>
    public void Save(Entry entry, ReadOnlyMemory<byte> text)
    {
        Store(call.Data, entry, text.Span);
        Notify(entry);
    }

    /// <summary>Reports the command's keyspace event.</summary>
    public void Notify(Entry entry) => call.Notify(
        EventKind.Module,
        call.Spec.Name == "json.forget" ? "json.del"u8 : Encoding.ASCII.GetBytes(call.Spec.Name),
        entry);
}
