using System.Buffers.Binary;
using System.Text;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>
/// The known fields of an encoded message. Google.Protobuf cannot read a message without its generated class.
/// A value is an Int128, a bool, a float, a double, a string, a byte array or another message.
/// </summary>
internal sealed class ProtoValues(ProtoFile file, ProtoMessage? type, Budget budget)
{
    private Dictionary<int, int>? _chosenInOneof;

    public SortedDictionary<int, (ProtoField Field, List<object> Items)> Fields { get; } = [];

    public static ProtoValues Read(ProtoFile file, ProtoMessage type, ByteCursor input, Budget budget) =>
        new ProtoValues(file, type, budget).Merge(input, group: 0);

    /// <summary>Returns the value of a field. An absent one has the value that zeros encode.</summary>
    public object ValueOf(ProtoField field) => Fields.TryGetValue(field.Proto.Number, out var found) ? found.Items[0]
        : field.Message is null ? ReadScalar(field, new(new byte[8]))
        : new ProtoValues(file, field.Message, budget);

    private static object ReadScalar(ProtoField field, ByteCursor input) => field.Proto.Type switch
    {
        FieldKind.String => Encoding.UTF8.GetString(input.Take(input.Varint()).Span),
        FieldKind.Bytes => input.Take(input.Varint()).ToArray(),
        FieldKind.Bool => input.Varint() != 0,
        FieldKind.Float => BinaryPrimitives.ReadSingleLittleEndian(input.Take(4).Span),
        FieldKind.Double => BinaryPrimitives.ReadDoubleLittleEndian(input.Take(8).Span),
        FieldKind.Fixed32 => (Int128)BinaryPrimitives.ReadUInt32LittleEndian(input.Take(4).Span),
        FieldKind.Sfixed32 => (Int128)BinaryPrimitives.ReadInt32LittleEndian(input.Take(4).Span),
        FieldKind.Fixed64 => (Int128)BinaryPrimitives.ReadUInt64LittleEndian(input.Take(8).Span),
        FieldKind.Sfixed64 => (Int128)BinaryPrimitives.ReadInt64LittleEndian(input.Take(8).Span),
        FieldKind.Sint32 => (Int128)(int)input.ZigZag(),
        FieldKind.Sint64 => (Int128)input.ZigZag(),
        FieldKind.Uint32 => (Int128)(uint)input.Varint(),
        FieldKind.Uint64 => (Int128)(ulong)input.Varint(),
        FieldKind.Int64 => (Int128)input.Varint(),
        _ => (Int128)(int)input.Varint(),
    };

    private ProtoValues Merge(ByteCursor input, int group)
    {
        using Budget.Level level = budget.Enter();
        budget.Spend(Budget.ObjectSteps);
        while (!input.IsAtEnd)
        {
            long tag = input.Varint();
            if (tag is < 8 or > uint.MaxValue) { throw ByteCursor.Mismatch("a field number is out of range"); }
            (int number, WireType wire) = ((int)(tag >> 3), (WireType)(tag & 7));
            if (wire == WireType.EndGroup && number == group) { return this; }
            ProtoField? field = type is null ? null : type.Fields.GetValueOrDefault(number)
                ?? file.Extensions.GetValueOrDefault((budget.Pay(type.FullName), number));
            if (field is null) { Skip(input, number, wire); }
            else if (wire == field.Wire) { Add(field, input); }
            else if (wire == WireType.LengthDelimited && field is { IsRepeated: true, IsNumeric: true })
            {
                var packed = new ByteCursor(input.Take(input.Varint()));
                while (!packed.IsAtEnd) { Add(field, packed); }
            }
            else { throw ByteCursor.Mismatch($"{field.FullName} is not encoded as {field.TypeName}"); }
        }

        return group == 0 ? this : throw ByteCursor.Mismatch("it ends inside a group");
    }

    private void Skip(ByteCursor input, int number, WireType wire)
    {
        switch (wire)
        {
            case WireType.Varint: input.Varint(); break;
            case WireType.Fixed32: input.Take(4); break;
            case WireType.Fixed64: input.Take(8); break;
            case WireType.LengthDelimited: input.Take(input.Varint()); break;
            case WireType.StartGroup: new ProtoValues(file, null, budget).Merge(input, number); break;
            default: throw ByteCursor.Mismatch("a wire type is invalid");
        }
    }

    // If a single field occurs again, a scalar is replaced and a message is merged.
    private void Add(ProtoField field, ByteCursor input)
    {
        budget.Spend(Budget.ObjectSteps / 4);
        int number = field.Proto.Number;
        if (field.Oneof is { } oneof)
        {
            _chosenInOneof ??= [];
            if (_chosenInOneof.TryGetValue(oneof, out int chosen) && chosen != number) { Fields.Remove(chosen); }
            _chosenInOneof[oneof] = number;
        }

        if (!Fields.TryGetValue(number, out var entry)) { Fields[number] = entry = (field, []); }
        if (field.Message is null)
        {
            if (!field.IsRepeated) { entry.Items.Clear(); }
            entry.Items.Add(ReadScalar(field, input));
            return;
        }

        if (field.IsRepeated || entry.Items is []) { entry.Items.Add(new ProtoValues(file, field.Message, budget)); }
        var message = (ProtoValues)entry.Items[^1];
        if (field.Wire == WireType.StartGroup) { message.Merge(input, number); }
        else { message.Merge(new(input.Take(input.Varint())), group: 0); }
    }
}
