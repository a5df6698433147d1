using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

public abstract partial record Condition
{
    // The tag of a test is its operator.
    private const byte NotTag = 0x40;
    private const byte AndTag = 0x41;
    private const byte OrTag = 0x42;
    private const byte SameItemTag = 0x43;

    /// <summary>Reads a condition. Malformed bytes make the reader fail.</summary>
    public static Condition Read(ref ByteReader from) => ExpressionFormat.Begin(ref from).Read(ref from, ReadNode);

    /// <summary>Reads what <see cref="WriteOptional"/> wrote.</summary>
    public static Condition? ReadOptional(ref ByteReader from) => from.Bool() ? Read(ref from) : null;

    /// <summary>Writes a condition that may be absent.</summary>
    public static void WriteOptional(ByteWriter to, Condition? condition)
    {
        to.Bool(condition is not null);
        condition?.Write(to);
    }

    /// <summary>Writes the version and the tree.</summary>
    public void Write(ByteWriter to)
    {
        to.U8(ExpressionFormat.Version);
        WriteNode(this, to);
    }

    private static void WriteNode(Condition node, ByteWriter to)
    {
        switch (node)
        {
            case Test test:
                to.U8((byte)test.Operator);
                to.List(test.Operands, static (operand, writer) => operand.Write(writer));
                break;
            case Not negation:
                to.U8(NotTag);
                WriteNode(negation.Part, to);
                break;
            case And all:
                to.U8(AndTag);
                to.List(all.Parts, WriteNode);
                break;
            case Or any:
                to.U8(OrTag);
                to.List(any.Parts, WriteNode);
                break;
            case SameItem same:
                to.U8(SameItemTag);
                same.Expected.Write(to);
                break;
            default: throw Invariant.Unreachable(node);
        }
    }

    private static Condition ReadNode(ref ByteReader from, TreeBudget budget)
    {
        Condition node = from.U8() switch
        {
            NotTag => new Not(budget.Read(ref from, ReadNode)),
            AndTag => new And(budget.ReadList(ref from, ReadNode)),
            OrTag => new Or(budget.ReadList(ref from, ReadNode)),
            SameItemTag => new SameItem(Item.Read(ref from)),
            byte tag => new Test((TestOperator)tag, budget.ReadList(ref from, Operand.ReadForCondition)),
        };
        return node is Test { HasRightArity: false } ? ValueFormat.Fail(ref from, new Or([])) : node;
    }
}
