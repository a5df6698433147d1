using System.Buffers;
using System.Numerics;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>A JSON command while it runs. Its methods throw <see cref="JsonRefusalException"/> to refuse it.</summary>
internal sealed class JsonCall(Call call) : IDisposable
{
    private const int MinPooledBytes = 4 * 1024;
    private const int MaxPooledBytes = 1024 * 1024;
    private const int MaxPooledBuffers = 3; // A document before and after an edit, and the edited array.

    private List<byte[]>? _pooled;
    private (Entry? Entry, ReadOnlyMemory<byte> Text) _loaded; // The last document.
    private bool _hasNewContainers; // Only these can make a document deeper.

    public Call Call => call;

    public ReplyWriter Reply => call.Reply;

    public WorkBudget Budget { get; } = new(call.Data);

    /// <summary>Looks up a key that must be a document if it exists.</summary>
    public Entry Open(int index = 1) => call.Open(index) is { Head.Type: KeyType.Json or KeyType.None } entry
        ? entry
        : throw new JsonRefusalException(Errors.WrongType);

    /// <summary>Reads a document that must exist.</summary>
    public JsonItem Load(Entry entry)
    {
        if (!entry.IsThere) { throw new JsonRefusalException(JsonRefusalException.NoKey); }
        _loaded = (entry, JsonPages.Read(call.Data, entry, length =>
        {
            Budget.Take(length + CommandMemory.ElementOverhead);
            return Allocate(length).AsMemory(0, length);
        }));
        return new JsonItem(_loaded.Text, Budget);
    }

    /// <summary>Parses a path. If the command has no such word, it is the root in the legacy syntax.</summary>
    public JsonPath Path(int index = 2) => JsonPathParser.Parse(index < call.Count ? call[index] : "."u8, Budget);

    /// <summary>Parses a value.</summary>
    public JsonItem Value(int index)
    {
        JsonItem value = JsonText.Parse(call[index], Budget);
        _hasNewContainers |= value.IsContainer;
        return value;
    }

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
        ReadOnlyMemory<byte> text = root.ToText(Budget.SkipsText ? NewBuffer : null);
        Budget.Skip(text.Length);
        if (_hasNewContainers) { JsonText.CheckLimits(text.Span); }
        else { JsonText.CheckSize(text.Length); }
        return text;
    }

    /// <summary>Stores what <see cref="Finish"/> returned. The command must not use its budget afterwards.</summary>
    public void Save(Entry entry, ReadOnlyMemory<byte> text)
    {
        JsonPages.Store(call.Data, entry, text.Span, entry == _loaded.Entry ? _loaded.Text.Span : default);
        Notify(entry);
    }

    /// <summary>Reports the command's keyspace event.</summary>
    public void Notify(Entry entry) => call.Notify(
        EventKind.Module,
        call.Spec.Name == "json.forget" ? "json.del"u8 : Encoding.ASCII.GetBytes(call.Spec.Name),
        entry);

    /// <summary>Returns a buffer for the text of a large value.</summary>
    /// <remarks>Its growth is counted, so all members use the same size: a power of two, as in the pool.</remarks>
    public ByteWriter NewBuffer(int length)
    {
        if (length is < MinPooledBytes or > MaxPooledBytes) { return Budget.NewBuffer(length); }
        int capacity = (int)BitOperations.RoundUpToPowerOf2((uint)length);
        return Budget.NewBuffer(capacity, Allocate(capacity));
    }

    /// <summary>Ends the command. No text of a document may be used afterwards.</summary>
    public void Dispose() => _pooled?.ForEach(static buffer => ArrayPool<byte>.Shared.Return(buffer));

    // A new buffer for a large document would cost more than a small edit of it.
    private byte[] Allocate(int length)
    {
        if (length is < MinPooledBytes or > MaxPooledBytes || (_pooled ??= []).Count == MaxPooledBuffers)
        {
            return ByteArrays.Allocate(length);
        }

        _pooled.Add(ArrayPool<byte>.Shared.Rent(length));
        return _pooled[^1];
    }
}
