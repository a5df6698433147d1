using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Sites;

/// <summary>The assignments that count as additions to a counter.</summary>
public sealed class CounterTests
{
    private readonly TestSite[] _sites = TestSite.Found(2);

    [Fact]
    public void Concurrent_assignments_that_add_all_count()
    {
        Assert.Equal(ReplyStatus.Ok, Assign(_sites[0], UpdateFunction.Plus, "n", initial: 0));
        Assert.Equal(ReplyStatus.Ok, Assign(_sites[1], UpdateFunction.Plus, "n", initial: 0));
        TestSite.Exchange(_sites);
        Assert.Equal(ReplyStatus.Ok, Assign(_sites[0], UpdateFunction.Minus, "n", initial: 0));
        _sites[1].Add(1, 1);
        TestSite.Exchange(_sites);
        Assert.All(_sites, static site => Assert.Equal(6, site.Get(1, "n")));
    }

    [Theory]
    [InlineData("n", 1, FeatureLevel.TableSettings)]
    [InlineData("other", 0, FeatureLevel.TableSettings)]
    [InlineData("n", 0, FeatureLevel.TableSettings - 1)]
    public void Other_assignments_and_earlier_levels_are_refused(string read, long initial, int level)
    {
        _sites[0].Harness.Level = level;
        Assert.Equal(ReplyStatus.Invalid, Assign(_sites[0], UpdateFunction.Plus, read, initial));
    }

    // SET n = if_not_exists(read, initial) + 5
    private static ReplyStatus Assign(TestSite site, UpdateFunction function, string read, long initial)
    {
        var old = new Operand.Call(
            UpdateFunction.IfNotExists, new Operand.At(DocumentPath.Of(read)), new Operand.Constant(N(initial)));
        var sum = new Operand.Call(function, old, new Operand.Constant(N(5)));
        return site.Do(new WriteItem(site.Update(1, new(UpdateKind.Set, DocumentPath.Of("n"), sum)))).Status;
    }
}
