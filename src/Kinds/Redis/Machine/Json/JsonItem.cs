using System.Globalization;
using System.Text;
using System.Text.Json;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A value in a document while a command works on it. It is a slice of canonical text until the command asks for its
/// children. A path finds a member or an element in the text, without taking its container apart.
/// </summary>
internal sealed class JsonItem
{
    private const int Overhead = 96;
    private const int MaxSearches = 32; // A patch with more members finds them in a dictionary.
    private const int MaxScans = 4; // A container that is searched more often is taken apart.

    private readonly WorkBudget _budget;
    private ReadOnlyMemory<byte> _text;
    private List<JsonItem>? _children;
    private List<(Range Place, JsonItem Item)>? _picked; // Children that were found in the text, in its order.
    private int _scans;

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
    public void Replace(ReadOnlyMemory<byte> text) => (_text, _children, _picked) = (text, null, null);

    /// <summary>Returns the canonical text.</summary>
    /// <param name="buffer">Takes the text if the value was taken apart; null for a new buffer.</param>
    public ReadOnlyMemory<byte> ToText(Func<int, ByteWriter>? buffer = null)
    {
        const int RoomForEdits = 256;
        if (_children is null && _picked is null) { return _text; }
        ByteWriter to = (buffer ?? _budget.NewBuffer)(_text.Length + RoomForEdits);
        Write(to, null, 0);
        return to.WrittenMemory;
    }

    /// <summary>Returns the member with a quoted name, or null.</summary>
    public JsonItem? Member(ReadOnlySpan<byte> name)
    {
        if (Kind != JsonValueKind.Object) { return null; }
        if (MayScan()) { return Pick(name, index: -1) is { IsRemoved: false } found ? found : null; }
        _budget.Spend((long)Children.Count * (2 + (name.Length / 16)));
        foreach (JsonItem member in Children)
        {
            if (!member.IsRemoved && member.Name.Span.SequenceEqual(name)) { return member; }
        }

        return null;
    }

    /// <summary>Returns the element of an array, or null. The index is as in <see cref="JsonStep.Clamp"/>.</summary>
    public JsonItem? Element(long index)
    {
        if (Kind != JsonValueKind.Array) { return null; }
        if (index < 0 && _budget.SkipsText) { index = JsonStep.Clamp(index, CountChildren()); }
        if (MayScan()) { return Pick(name: default, index); }
        return JsonStep.Clamp(index, Children.Count) is var at && at < Children.Count ? Children[at] : null;
    }

    /// <summary>Returns the number of <see cref="Children"/>, if possible without taking the container apart.</summary>
    public int CountChildren()
    {
        if (!IsContainer || !MayScan()) { return Children.Count; }
        _budget.Skip(_text.Length);
        if (Kind == JsonValueKind.Array) { return new JsonElements(_text).Count; }
        int count = 0;
        for (int at = 1; at < _text.Length - 1; count++) { NextChild(_text.Span, ref at); }
        return count;
    }

    /// <summary>Returns the elements in the text of an array, or null if that has been taken apart.</summary>
    public JsonElements? ScanElements()
    {
        if (_picked is not null || !MayScan()) { return null; }
        _budget.Skip(2L * _text.Length); // One pass counts the elements, and another finds them.
        return new(_text);
    }

    /// <summary>Replaces an array with one that consists of values and slices of <see cref="JsonElements"/>.</summary>
    public void ReplaceElements(List<ReadOnlyMemory<byte>> parts, Func<int, ByteWriter> buffer)
    {
        int length = 2 + parts.Sum(static part => 1 + part.Length);
        _budget.Skip(length);
        ByteWriter to = buffer(length);
        JsonElements.Join(to, parts);
        Replace(to.WrittenMemory);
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

    /// <summary>Compares the value with canonical text.</summary>
    public bool IsSameAs(ReadOnlyMemory<byte> text) => text.Length == _text.Length
        && (IsContainer ? IsSameAs(new JsonItem(text, _budget)) : _text.Span.SequenceEqual(text.Span));

    /// <summary>Writes the value. Without a layout, the text is canonical.</summary>
    public void Write(ByteWriter to, JsonLayout? layout, int depth)
    {
        _budget.Step(layout is null ? 1 : 1 + depth);
        bool hasRemoved = _picked?.Exists(static one => one.Item.IsRemoved) == true;
        if (!IsContainer || (_children is null && layout is null && !hasRemoved))
        {
            Index copied = 0;
            for (int i = 0; i < _picked?.Count; copied = _picked[i++].Place.End)
            {
                Put(to, _text[copied.._picked[i].Place.Start]);
                _picked[i].Item.Write(to, null, depth + 1);
            }

            Put(to, _text[copied..]);
            return;
        }

        to.U8(_text.Span[0]);
        int begin = to.Length;
        foreach (JsonItem child in Children)
        {
            if (child.IsRemoved) { continue; }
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
        _budget.Skip(bytes.Length);
        to.Raw(bytes.Span);
    }

    private bool MayScan() => _budget.SkipsText && _children is null && ++_scans <= MaxScans;

    // Finds the child with a name or an index. It is the same item whenever it is found.
    private JsonItem? Pick(ReadOnlySpan<byte> name, long index)
    {
        ReadOnlySpan<byte> text = _text.Span;
        for (int at = 1; at < text.Length - 1; index--)
        {
            (Range named, Range place) = NextChild(text, ref at);
            if (name.IsEmpty ? index != 0 : !text[named].SequenceEqual(name)) { continue; }
            _budget.Skip(at);
            return PickAt(named, place);
        }

        _budget.Skip(text.Length);
        return null;
    }

    private JsonItem PickAt(Range name, Range place)
    {
        int after = (_picked ??= []).FindLastIndex(one => one.Place.Start.Value <= place.Start.Value) + 1;
        if (after > 0 && _picked[after - 1].Place.Equals(place)) { return _picked[after - 1].Item; }
        _picked.Insert(after, (place, NewChild(name, place)));
        return _picked[after].Item;
    }

    private List<JsonItem> Split()
    {
        _budget.Skip(_text.Length);
        var children = new List<JsonItem>();
        ReadOnlySpan<byte> text = _text.Span;
        for (int at = 1, next = 0; at < text.Length - 1;)
        {
            (Range named, Range place) = NextChild(text, ref at);
            bool isPicked = next < _picked?.Count && _picked[next].Place.Equals(place);
            children.Add(isPicked ? _picked![next++].Item : NewChild(named, place));
        }

        _picked = null;
        return children;
    }

    private JsonItem NewChild(Range name, Range place) =>
        new(_text[place], _budget) { Name = _text[name], Parent = this };

    // Moves beyond a child of a container, and the comma or bracket that follows it.
    private static (Range Name, Range Place) NextChild(ReadOnlySpan<byte> container, ref int at)
    {
        Range name = default;
        if (container[0] == '{')
        {
            name = at..(at += JsonScan.LengthOf(container[at..]));
            at++;
        }

        Range place = at..(at += JsonScan.LengthOf(container[at..]));
        at++;
        return (name, place);
    }
}

/// <summary>The formatting options of JSON.GET.</summary>
internal sealed class JsonLayout
{
    public ReadOnlyMemory<byte> Indent { get; set; }

    public ReadOnlyMemory<byte> Newline { get; set; }

    public ReadOnlyMemory<byte> Space { get; set; }
}
