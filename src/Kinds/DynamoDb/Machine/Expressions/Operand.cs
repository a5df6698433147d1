using System.Text;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The functions of two operands that an update can use. The numbers are stored.</summary>
public enum UpdateFunction : byte
{
    /// <summary>The left operand if it exists, and otherwise the right one.</summary>
    IfNotExists = 4,

    /// <summary>The concatenation of two lists.</summary>
    ListAppend = 5,

    /// <summary>The sum of two numbers.</summary>
    Plus = 6,

    /// <summary>The difference of two numbers.</summary>
    Minus = 7,
}

/// <summary>A part of an expression that yields a value.</summary>
public abstract record Operand
{
    private const byte ConstantTag = 1;
    private const byte PathTag = 2;
    private const byte SizeTag = 3;

    /// <summary>The paths that the operand reads.</summary>
    internal abstract IEnumerable<DocumentPath> Paths { get; }

    /// <summary>Returns the value, or null if there is none. Only a <see cref="Call"/> can throw.</summary>
    internal abstract AttributeValue? Evaluate(Item item);

    internal abstract void Write(ByteWriter to);

    /// <summary>Returns the value for an update, which must not read what is missing.</summary>
    internal AttributeValue Demand(Item item) => Evaluate(item) ?? throw UpdateErrors.MissingAttribute();

    internal static Operand ReadForCondition(ref ByteReader from, TreeBudget budget) => from.U8() switch
    {
        SizeTag => new SizeOf(budget.Read(ref from, ReadForCondition)),
        byte tag => ReadLeaf(tag, ref from),
    };

    internal static Operand ReadForUpdate(ref ByteReader from, TreeBudget budget) => from.U8() switch
    {
        >= (byte)UpdateFunction.IfNotExists and <= (byte)UpdateFunction.Minus and byte tag =>
            new Call((UpdateFunction)tag, budget.Read(ref from, ReadForUpdate), budget.Read(ref from, ReadForUpdate)),
        byte tag => ReadLeaf(tag, ref from),
    };

    private static Operand ReadLeaf(byte tag, ref ByteReader from) => tag switch
    {
        ConstantTag => new Constant(AttributeValue.Read(ref from)),
        PathTag => new At(DocumentPath.Read(ref from)),
        _ => ValueFormat.Fail(ref from, new Constant(AttributeValue.Null)),
    };

    /// <summary>A value from the request.</summary>
    public sealed record Constant(AttributeValue Value) : Operand
    {
        internal override IEnumerable<DocumentPath> Paths => [];

        internal override AttributeValue Evaluate(Item item) => Value;

        internal override void Write(ByteWriter to)
        {
            to.U8(ConstantTag);
            Value.Write(to);
        }
    }

    /// <summary>A value from the item.</summary>
    public sealed record At(DocumentPath Path) : Operand
    {
        internal override IEnumerable<DocumentPath> Paths => [Path];

        internal override AttributeValue? Evaluate(Item item) => Path.Find(item);

        internal override void Write(ByteWriter to)
        {
            to.U8(PathTag);
            Path.Write(to);
        }
    }

    /// <summary>The length of a string in UTF-16 units, of a binary in bytes, or of a collection.</summary>
    public sealed record SizeOf(Operand Operand) : Operand
    {
        internal override IEnumerable<DocumentPath> Paths => Operand.Paths;

        internal override AttributeValue? Evaluate(Item item)
        {
            AttributeValue? value = Operand.Evaluate(item);
            int? size = value?.Type switch
            {
                null or AttributeType.N or AttributeType.BOOL or AttributeType.NULL => null,
                AttributeType.S => Encoding.UTF8.GetCharCount(value.Bytes.Span),
                AttributeType.B => value.Bytes.Length,
                AttributeType.M => value.AsMap().Count,
                _ => value.Elements.Length,
            };
            return size is null ? null : AttributeValue.From(Number.From(size.Value));
        }

        internal override void Write(ByteWriter to)
        {
            to.U8(SizeTag);
            Operand.Write(to);
        }
    }

    /// <summary>A function or an arithmetic operator of an update.</summary>
    public sealed record Call(UpdateFunction Function, Operand Left, Operand Right) : Operand
    {
        internal override IEnumerable<DocumentPath> Paths => Left.Paths.Concat(Right.Paths);

        internal override AttributeValue? Evaluate(Item item)
        {
            if (Function == UpdateFunction.IfNotExists) { return Left.Evaluate(item) ?? Right.Evaluate(item); }
            AttributeValue left = Left.Demand(item);
            AttributeValue right = Right.Demand(item);
            AttributeValue result = (Function, left.Type) switch
            {
                _ when left.Type != right.Type => throw UpdateErrors.WrongType(),
                (UpdateFunction.ListAppend, AttributeType.L) => left.Append(right),
                (UpdateFunction.Plus, AttributeType.N) => AttributeValue.From(left.AsNumber() + right.AsNumber()),
                (UpdateFunction.Minus, AttributeType.N) => AttributeValue.From(left.AsNumber() - right.AsNumber()),
                _ => throw UpdateErrors.WrongType(),
            };
            UpdateErrors.CheckSize(result.Size);
            return result;
        }

        internal override void Write(ByteWriter to)
        {
            to.U8((byte)Function);
            Left.Write(to);
            Right.Write(to);
        }
    }
}
