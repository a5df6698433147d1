using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Expressions;

/// <summary>The condition of a write, or the filter of a read.</summary>
public abstract partial record Condition
{
    /// <summary>The paths that the condition reads.</summary>
    public IEnumerable<DocumentPath> Paths => this switch
    {
        Test test => test.Operands.SelectMany(static operand => operand.Paths),
        Not negation => negation.Part.Paths,
        And all => all.Parts.SelectMany(static part => part.Paths),
        Or any => any.Parts.SelectMany(static part => part.Paths),
        SameItem => [],
        _ => throw Invariant.Unreachable(GetType()),
    };

    /// <summary>Returns the condition that an attribute exists.</summary>
    public static Condition Exists(string name) => On(name, TestOperator.Exists);

    /// <summary>Returns the condition that an attribute does not exist.</summary>
    public static Condition NotExists(string name) => On(name, TestOperator.NotExists);

    /// <summary>Returns the condition that an attribute has a value.</summary>
    public static Condition Equal(string name, AttributeValue value) => On(name, TestOperator.Equal, value);

    /// <summary>Returns a test of an attribute against constants.</summary>
    public static Condition On(string name, TestOperator test, params IEnumerable<AttributeValue> values) => new Test(
        test, [new Operand.At(DocumentPath.Of(name)), .. values.Select(static value => new Operand.Constant(value))]);

    /// <summary>Evaluates the condition, and never throws. A missing item counts as one without attributes.</summary>
    public bool Holds(Item? item) => Evaluate(item?.WorkingCopy() ?? Item.Empty);

    private protected abstract bool Evaluate(Item item);

    /// <summary>A comparison or a function.</summary>
    public sealed record Test(TestOperator Operator, ImmutableArray<Operand> Operands) : Condition
    {
        /// <summary>Whether the operator takes this many operands.</summary>
        public bool HasRightArity => Operator switch
        {
            < TestOperator.Equal or > TestOperator.HasType => false,
            TestOperator.Exists or TestOperator.NotExists => Operands.Length == 1,
            TestOperator.Between => Operands.Length == 3,
            TestOperator.In => Operands.Length >= 2,
            _ => Operands.Length == 2,
        };

        private protected override bool Evaluate(Item item)
        {
            AttributeValue? first = Operands[0].Evaluate(item);
            return Operator switch
            {
                TestOperator.Exists => first is not null,
                TestOperator.NotExists => first is null,
                TestOperator.In => first is not null && Operands.Skip(1).Any(one => first.Equals(one.Evaluate(item))),
                TestOperator.Between =>
                    Comparisons.IsBetween(first, Operands[1].Evaluate(item), Operands[2].Evaluate(item)),
                _ => Comparisons.Holds(Operator, first, Operands[1].Evaluate(item)),
            };
        }
    }

    /// <summary>
    /// Holds if the item has exactly these attributes, which no expression can say. It needs
    /// <see cref="FeatureLevel.ItemConditions"/>.
    /// </summary>
    public sealed record SameItem(Item Expected) : Condition
    {
        private protected override bool Evaluate(Item item) => item.Equals(Expected);
    }

    /// <summary>Holds if its part does not.</summary>
    public sealed record Not(Condition Part) : Condition
    {
        private protected override bool Evaluate(Item item) => !Part.Evaluate(item);
    }

    /// <summary>Holds if all parts do.</summary>
    public sealed record And(ImmutableArray<Condition> Parts) : Condition
    {
        private protected override bool Evaluate(Item item) => Parts.All(part => part.Evaluate(item));
    }

    /// <summary>Holds if any part does.</summary>
    public sealed record Or(ImmutableArray<Condition> Parts) : Condition
    {
        private protected override bool Evaluate(Item item) => Parts.Any(part => part.Evaluate(item));
    }
}
