using System.Globalization;
using System.Text;
using System.Text.Json;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A value in a document while a command works on it. It is a slice of canonical text until the command asks for its
/// children, so only the containers along a path are taken apart.
/// </summary>
internal sealed class JsonItem
{
    private const int Overhead = 96;
    private const int MaxSearches = 32; // A patch with more members finds them in a dictionary.

    private readonly WorkBudget _budget;
    private ReadOnlyMemory<byte> _text;
    private List<JsonItem>? _children;

    public JsonItem(ReadOnlyMemory<byte> text, WorkBudget budget)
    {
        budget.Take(Overhead);
        budget.Step();
        (_text, _budget) = (text, budget);
    }

    /// <summary>The quoted name of an object's member; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Name { get; init; }

    /// <summary>The container that the value was read from.</summary>
    public JsonItem? Parent { get; private init; }

    /// <summary>True if the value is left out when its container is written.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>The type. Both booleans are <see cref="JsonValueKind.True"/>.</summary>
    public JsonValueKind Kind => (char)_text.Span[0] switch
    {
        '{' => JsonValueKind.Object,
        '[' => JsonValueKind.Array,
        '"' => JsonValueKind.String,
        't' or 'f' => JsonValueKind.True,
        'n' => JsonValueKind.Null,
        _ => JsonValueKind.Number,
    };

    public bool IsContainer => Kind is JsonValueKind.Object or JsonValueKind.Array;

    public bool IsInteger => Kind == JsonValueKind.Number && !_text.Span.ContainsAny(".e"u8);

    /// <summary>The value of an integer; otherwise null.</summary>
    public Int128? Integer => IsInteger ? Int128.Parse(_text.Span, CultureInfo.InvariantCulture) : null;

    /// <summary>The value of a number.</summary>
    public double Number => double.Parse(_text.Span, CultureInfo.InvariantCulture);

    /// <summary>The elements or members of a container. Changes to the list change the value.</summary>
    public List<JsonItem> Children => IsContainer ? _children ??= Split() : [];

    /// <summary>Returns the UTF-8 of a string.</summary>
    public ReadOnlySpan<byte> Unquote()
    {
        _budget.Spend(_text.Length);
        return JsonText.Unquote(_text.Span);
    }

    /// <summary>Replaces the value with canonical text.</summary>
    public void Replace(ReadOnlyMemory<byte> text) => (_text, _children) = (text, null);

    /// <summary>Returns the canonical text.</summary>
    public ReadOnlyMemory<byte> ToText()
    {
        const int RoomForEdits = 256;
        if (_children is null) { return _text; }
        ByteWriter to = _budget.NewBuffer(_text.Length + RoomForEdits);
        Write(to, null, 0);
        return to.WrittenMemory;
    }

    /// <summary>Returns the member with a quoted name, or null.</summary>
    public JsonItem? Member(ReadOnlySpan<byte> name)
    {
        if (Kind != JsonValueKind.Object) { return null; }
        _budget.Spend((long)Children.Count * (2 + (name.Length / 16)));
        foreach (JsonItem member in Children)
        {
            if (!member.IsRemoved && member.Name.Span.SequenceEqual(name)) { return member; }
        }

        return null;
    }

    /// <summary>Adds a member to an object.</summary>
    public JsonItem Add(ReadOnlyMemory<byte> name, ReadOnlyMemory<byte> text)
    {
        Children.Add(new JsonItem(text, _budget) { Name = name });
        return Children[^1];
    }

    /// <summary>Applies a merge patch (RFC 7396).</summary>
    public void Merge(JsonItem patch)
    {
        if (patch.Kind != JsonValueKind.Object)
        {
            Replace(patch.ToText());
            return;
        }

        if (Kind != JsonValueKind.Object) { Replace(Encoding.ASCII.GetBytes("{}")); }
        _budget.Step(patch.Children.Count);
        _budget.Spend(Children.Count);
        Dictionary<string, JsonItem>? byName = patch.Children.Count <= MaxSearches ? null
            : Children.Where(static one => !one.IsRemoved).ToDictionary(KeyOf, StringComparer.Ordinal);
        foreach (JsonItem change in patch.Children)
        {
            JsonItem? member = byName is null ? Member(change.Name.Span) : byName.GetValueOrDefault(KeyOf(change));
            if (change.Kind == JsonValueKind.Null) { member?.IsRemoved = true; }
            else { (member ?? Add(change.Name, Encoding.ASCII.GetBytes("{}"))).Merge(change); }
        }
    }

    /// <summary>Compares two values. The order of members does not matter, but 1 differs from 1.0.</summary>
    public bool IsSameAs(JsonItem other)
    {
        _budget.Step();
        if (Kind != other.Kind || _text.Length != other._text.Length) { return false; }
        _budget.Spend(_text.Length);
        if (!IsContainer) { return _text.Span.SequenceEqual(other._text.Span); }
        return Children.Count == other.Children.Count && (Kind == JsonValueKind.Array
            ? Children.Zip(other.Children).All(static pair => pair.First.IsSameAs(pair.Second))
            : Children.All(member => other.Member(member.Name.Span)?.IsSameAs(member) == true));
    }

    /// <summary>Writes the value. Without a layout, the text is canonical.</summary>
    public void Write(ByteWriter to, JsonLayout? layout, int depth)
    {
        _budget.Step(layout is null ? 1 : 1 + depth);
        if (!IsContainer || (_children is null && layout is null))
        {
            Put(to, _text);
            return;
        }

        to.U8(_text.Span[0]);
        int begin = to.Length;
        foreach (JsonItem child in Children.Where(static child => !child.IsRemoved))
        {
            if (to.Length > begin) { to.U8((byte)','); }
            BreakLine(to, layout, depth + 1);
            if (Kind == JsonValueKind.Object)
            {
                Put(to, child.Name);
                to.U8((byte)':');
                if (layout is not null) { Put(to, layout.Space); }
            }

            child.Write(to, layout, depth + 1);
        }

        if (to.Length > begin) { BreakLine(to, layout, depth); }
        to.U8(_text.Span[^1]);
    }

    private string KeyOf(JsonItem member)
    {
        _budget.Take(Overhead + (2L * member.Name.Length));
        _budget.Step();
        return Encoding.Latin1.GetString(member.Name.Span);
    }

    private void BreakLine(ByteWriter to, JsonLayout? layout, int depth)
    {
        if (layout is null) { return; }
        Put(to, layout.Newline);
        for (int i = 0; i < depth; i++) { Put(to, layout.Indent); }
    }

    private void Put(ByteWriter to, ReadOnlyMemory<byte> bytes)
    {
        _budget.Spend(bytes.Length);
        to.Raw(bytes.Span);
    }

    private List<JsonItem> Split()
    {
        _budget.Spend(_text.Length);
        var children = new List<JsonItem>();
        ReadOnlyMemory<byte> name = default;
        Utf8JsonReader reader = JsonText.Open(_text.Span);
        reader.Read();
        while (reader.Read() && reader.CurrentDepth > 0)
        {
            int start = (int)reader.TokenStartIndex;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                name = _text.Slice(start, reader.ValueSpan.Length + 2);
                continue;
            }

            reader.Skip();
            children.Add(new JsonItem(_text[start..(int)reader.BytesConsumed], _budget) { Name = name, Parent = this });
        }

        return children;
    }
}

/// <summary>The formatting options of JSON.GET.</summary>
internal sealed class JsonLayout
{
    public ReadOnlyMemory<byte> Indent { get; set; }

    public ReadOnlyMemory<byte> Newline { get; set; }

    public ReadOnlyMemory<byte> Space { get; set; }
}
