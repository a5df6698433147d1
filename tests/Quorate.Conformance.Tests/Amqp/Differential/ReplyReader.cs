using System.Text;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>Reads the fields of a server's frame. Tables become text, with sorted fields and their types.</summary>
internal sealed class ReplyReader(byte[] payload)
{
    private int _read;

    public long Number(int size)
    {
        long number = 0;
        for (int i = 0; i < size; i++) { number = (number << 8) | payload[_read++]; }
        return number;
    }

    public string Text(int lengthBytes = 1) => Encoding.UTF8.GetString(Take((int)Number(lengthBytes)));

    public string Rest() => Convert.ToHexString(Take(payload.Length - _read));

    public string Properties()
    {
        long flags = Number(2);
        return string.Join(
            ' ',
            from place in Enumerable.Range(0, 14)
            where (flags & (0x8000 >> place)) != 0
            select $"{place}=" + place switch
            {
                Content.Headers => Table(),
                Content.DeliveryMode or Content.Priority => $"{Number(1)}",
                Content.Timestamp => $"{Number(8)}",
                _ => Text(),
            });
    }

    private string Table() =>
        $"{{{string.Join(", ", Items(() => $"{Text()}: {Value()}").Order(StringComparer.Ordinal))}}}";

    private List<string> Items(Func<string> read)
    {
        List<string> items = [];
        for (long end = Number(4) + _read; _read < end;) { items.Add(read()); }
        return items;
    }

    private string Value()
    {
        char type = (char)Number(1);
        return type switch
        {
            'F' => Table(),
            'A' => $"[{string.Join(", ", Items(Value))}]",
            'S' or 'x' => $"{type}'{Text(4)}'",
            'T' => Number(8) > 0 ? "a time" : "no time", // The servers record a death at different moments.
            'V' => "void",
            't' or 'b' or 'B' => $"{type}{Number(1)}",
            's' or 'u' => $"{type}{Number(2)}",
            'I' or 'i' or 'f' => $"{type}{Number(4)}",
            _ => $"{type}{Number(8)}",
        };
    }

    private ReadOnlySpan<byte> Take(int count) => payload.AsSpan((_read += count) - count, count);
}
