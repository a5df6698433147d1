using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The JSON commands that change all matches of one type, and have a result for each match.</summary>
internal static class JsonEdits
{
    public static void Increment(JsonCall json) => Calculate(json, static (a, b) => a + b, static (a, b) => a + b);

    public static void Multiply(JsonCall json) => Calculate(json, static (a, b) => a * b, static (a, b) => a * b);

    public static void Toggle(JsonCall json)
    {
        JsonPath path = json.Path();
        Edit(json, path, JsonValueKind.True, hasTextResults: path.IsSingle, item =>
        {
            bool isTrue = item.ToText().Span[0] == 'f';
            item.Replace((isTrue ? "true"u8 : "false"u8).ToArray());
            return path.IsSingle ? item.ToText() : Text(isTrue ? 1 : 0);
        });
    }

    public static void StringAppend(JsonCall json)
    {
        JsonItem tail = json.Value(json.Call.Count - 1);
        JsonPath path = json.Path(json.Call.Count == 4 ? 2 : json.Call.Count);
        Edit(json, path, JsonValueKind.String, hasTextResults: false, item =>
        {
            if (tail.Kind != item.Kind) { throw new JsonRefusalException(JsonRefusalException.Expected("string")); }
            ByteWriter both = json.Budget.NewBuffer(item.ToText().Length + tail.ToText().Length);
            both.Raw(item.ToText().Span[..^1]);
            both.Raw(tail.ToText().Span[1..]);
            item.Replace(both.WrittenMemory);
            return Text(item.Unquote().Length);
        });
    }

    public static void ArrayAppend(JsonCall json) => Insert(json, index: null, firstValue: 3);

    public static void ArrayInsert(JsonCall json) => Insert(json, json.Integer(3), firstValue: 4);

    public static void ArrayPop(JsonCall json)
    {
        long index = json.Integer(3, absent: -1);
        Edit(json, json.Path(), JsonValueKind.Array, hasTextResults: true, array =>
        {
            JsonElements? elements = array.ScanElements();
            int count = elements?.Count ?? TakeApart(json, array);
            if (count == 0) { return default; }
            int at = Math.Min(JsonStep.Clamp(index, count), count - 1);
            if (elements is null)
            {
                JsonItem item = array.Children[at];
                array.Children.RemoveAt(at);
                return item.ToText();
            }

            (ReadOnlyMemory<byte> before, var popped) = (elements.Slice(0, at), elements.Slice(at, at + 1));
            array.ReplaceElements([before, elements.Slice(at + 1, count)], json.NewBuffer);
            return popped;
        });
    }

    public static void ArrayTrim(JsonCall json)
    {
        (long start, long stop) = (json.Integer(3), json.Integer(4));
        Edit(json, json.Path(), JsonValueKind.Array, hasTextResults: false, array =>
        {
            JsonElements? elements = array.ScanElements();
            int count = elements?.Count ?? TakeApart(json, array);
            int end = Math.Min(JsonStep.Clamp(stop, count) + 1, count);
            int from = Math.Min(JsonStep.Clamp(start, count), end);
            if (elements is not null) { array.ReplaceElements([elements.Slice(from, end)], json.NewBuffer); }
            else
            {
                array.Children.RemoveRange(end, count - end);
                array.Children.RemoveRange(0, from);
            }

            return Text(end - from);
        });
    }

    private static void Insert(JsonCall json, long? index, int firstValue)
    {
        List<JsonItem> values = [.. Enumerable.Range(firstValue, json.Call.Count - firstValue).Select(json.Value)];
        Edit(json, json.Path(), JsonValueKind.Array, hasTextResults: false, array =>
        {
            JsonElements? elements = array.ScanElements();
            int count = elements?.Count ?? TakeApart(json, array);
            long place = (index < 0 ? index + count : index) ?? count;
            if (place < 0 || place > count) { throw new JsonRefusalException("ERR index out of bounds"); }
            int at = (int)place;
            List<ReadOnlyMemory<byte>> texts = values.ConvertAll(static value => value.ToText());
            if (elements is null)
            {
                array.Children.InsertRange(at, texts.ConvertAll(text => new JsonItem(text, json.Budget)));
            }
            else
            {
                json.Budget.Step(texts.Count);
                array.ReplaceElements([elements.Slice(0, at), .. texts, elements.Slice(at, count)], json.NewBuffer);
            }

            return Text(count + values.Count);
        });
    }

    private static void Calculate(
        JsonCall json, Func<BigInteger, BigInteger, BigInteger> exact, Func<double, double, double> rounded)
    {
        (Entry entry, JsonPath path, JsonItem operand) = (json.Open(), json.Path(), json.Value(3));
        JsonItem root = json.Load(entry);
        List<JsonItem> results = path.Select(root).ConvertAll(item =>
        {
            if (item.Kind != JsonValueKind.Number) { return json.New("null"u8); }
            item.Replace(Result(item));
            return json.New(item.ToText().Span);
        });
        JsonItem? last = results.FindLast(static result => result.Kind == JsonValueKind.Number);
        ReadOnlyMemory<byte> text = (path.IsSingle ? last : json.NewArray(results))?.ToText() ?? default;
        if (last is not null) { json.Save(entry, json.Finish(root)); }
        if (json.Reply.Protocol == 2)
        {
            if (text.IsEmpty) { json.Reply.Error(JsonRefusalException.NoPathOr("does not contains a number")); }
            else { json.Reply.Bulk(text.Span); }
            return;
        }

        json.Reply.Array(results.Count);
        foreach (JsonItem result in results)
        {
            if (result.Kind == JsonValueKind.Null) { json.Reply.Null(); }
            else { JsonReads.ReplyNumber(json.Reply, result); }
        }

        byte[] Result(JsonItem item)
        {
            if (operand.Kind != JsonValueKind.Number) { throw new JsonRefusalException("ERR bad input number"); }
            if (item.Integer is { } left && operand.Integer is { } right)
            {
                BigInteger whole = exact(left, right);
                bool fits = whole >= long.MinValue && whole <= ulong.MaxValue
                    && (whole <= long.MaxValue || left > long.MaxValue || MayBecomeUnsigned(json, item, right));
                return fits ? Text((Int128)whole) : throw new JsonRefusalException("ERR numeric overflow");
            }

            double number = rounded(item.Number, operand.Number);
            if (!double.IsFinite(number)) { throw new JsonRefusalException("ERR result is not a number"); }
            return JsonText.Format(number);
        }
    }

    // RedisJSON lets only the elements of an array of integers grow beyond the signed range.
    private static bool MayBecomeUnsigned(JsonCall json, JsonItem item, Int128 operand)
    {
        if (json.Call.Data.Level < FeatureLevel.ScriptCommands) { return false; }
        if (operand > long.MaxValue) { return true; }
        if (item.Parent is not { Kind: JsonValueKind.Array } array) { return false; }
        json.Budget.Step(array.Children.Count);
        return array.Children.TrueForAll(static element => element.IsInteger);
    }

    private static byte[] Text(Int128 number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));

    // Returns the number of elements.
    private static int TakeApart(JsonCall json, JsonItem array)
    {
        json.Budget.Spend(array.Children.Count);
        return array.Children.Count;
    }

    // A result is a text or the digits of an integer. It is empty if the match has not changed.
    private static void Edit(
        JsonCall json, JsonPath path, JsonValueKind kind, bool hasTextResults,
        Func<JsonItem, ReadOnlyMemory<byte>> change)
    {
        Entry entry = json.Open();
        JsonItem root = json.Load(entry);
        List<JsonItem> matches = path.Select(root);
        int last = matches.FindLastIndex(item => item.Kind == kind);
        if (path.IsSingle && last < 0)
        {
            throw new JsonRefusalException(JsonRefusalException.NoPathOr(
                kind == JsonValueKind.Array ? "not an array"
                : kind == JsonValueKind.String ? "not a string"
                : "not a bool"));
        }

        json.Budget.Take((long)matches.Count * CommandMemory.ElementOverhead);
        List<ReadOnlyMemory<byte>> results = matches.ConvertAll(item => item.Kind == kind ? change(item) : default);
        if (results.Exists(static result => !result.IsEmpty)) { json.Save(entry, json.Finish(root)); }
        if (path.IsSingle) { results = [results[last]]; }
        else { json.Reply.Array(results.Count); }

        foreach (ReadOnlyMemory<byte> result in results)
        {
            if (result.IsEmpty) { json.Reply.Null(); }
            else if (hasTextResults) { json.Reply.Bulk(result.Span); }
            else { json.Reply.Integer(long.Parse(result.Span, CultureInfo.InvariantCulture)); }
        }
    }
}
