using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Values;
using Xunit;

namespace Quorate.DynamoDb.Tests.Values;

public sealed class NumberTests
{
    private const string Nines = "99999999999999999999999999999999999999";

    [Theory]
    [InlineData("00042", "42", "03832B00")]
    [InlineData("+1.5E2", "150", "03841000")]
    [InlineData("-.01230", "-0.0123", "017FF2E0FF")]
    [InlineData("10.", "10", "03830B00")]
    [InlineData("-0e99999999999999999999", "0", "02")]
    public void A_number_has_one_text_and_one_encoding(string text, string normal, string bytes)
    {
        var number = Number.Parse(text);
        Assert.Equal((normal, bytes), (number.ToString(), Convert.ToHexString(Fields.Encode(number.Write))));
    }

    [Theory]
    [InlineData("numeric", "", ".", "-", "1e", "e1", "1.2.3", " 1", "--1", "NaN", "1e1.5")]
    [InlineData("overflow", "1E126", "-10E125", "1e99999999999999999999")]
    [InlineData("underflow", "9E-131", "-0.1E-130")]
    [InlineData("38 significant", Nines + "9", "1." + Nines)]
    public void A_number_that_cannot_be_stored_is_refused(string words, params string[] texts) =>
        Assert.All(texts, text => Samples.AssertInvalid(words, () => Number.Parse(text)));

    [Fact]
    public void The_extremes_are_exact()
    {
        Number largest = Number.Parse(Nines + "E88"), smallest = Number.Parse("1E-130");
        Number[] ascending = [-largest, -smallest, Number.Zero, smallest, Number.Parse(Nines + "E-167"), largest];
        Assert.Equal(ascending, ascending.Select(AttributeValue.From).Reverse().Order().Select(one => one.AsNumber()));
        Assert.Equal(Number.Parse("1E38"), Number.Parse(Nines) + Number.From(1));
        Assert.Equal(long.MaxValue, largest.ToInt64());
        Samples.AssertInvalid("overflow", () => largest + Number.Parse("1E88"));
        Samples.AssertInvalid("underflow", () => Number.Parse("1.1E-130") - smallest);
        Assert.False(Number.TryAdd(Number.Parse("1E38"), Number.From(1), out _));
    }

    [Fact]
    public void Arithmetic_and_order_agree_with_decimal()
    {
        var draw = new RandomValues(1);
        for (int i = 0; i < 5000; i++)
        {
            (decimal a, decimal b) = (draw.Decimal(), draw.Decimal());
            (Number x, Number y) = (Number.Parse($"{a}"), Number.Parse($"{b}"));
            Assert.Equal($"{a + b:0.############}", $"{x + y}");
            Assert.Equal(Number.Parse($"{a - b}"), x - y);
            Assert.Equal(a.CompareTo(b), Math.Sign(x.CompareTo(y)));
            Assert.Equal((long)a, x.ToInt64());
        }
    }
}
