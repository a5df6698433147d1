using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>Chunks that do not compile, and the names of chunks.</summary>
public sealed class SyntaxTests
{
    [Fact]
    public void Chunks_that_do_not_compile_are_refused_in_the_words_of_lua() => Snippets.Check("""
        return {loadstring(string.rep('(',190)..'1'..string.rep(')',190))}
          => []
        return {loadstring('return '..string.rep('(',190)..'1'..string.rep(')',190))}
          => [nil]
        return {loadstring('return '..string.rep('(',199)..'1'..string.rep(')',199))}
          => []
        return {loadstring('return '..string.rep('(',250)..'1'..string.rep(')',250))}
          => []
        return {loadstring('return '..string.rep('a..',150)..'1')}
          => [nil]
        return {loadstring('return '..string.rep('a..',250)..'1')}
          => []
        return {loadstring('return '..string.rep('-',250)..'1')}
          => [nil]
        return {loadstring('return '..string.rep('not ',250)..'1')}
          => []
        return {loadstring('return '..string.rep('{',250)..'1')}
          => []
        return {loadstring(string.rep('do ',250)..'')}
          => []
        return {loadstring('x=')}
          => []
        return {loadstring('x=1 1')}
          => []
        return {loadstring('x="abc')}
          => []
        return {loadstring('x=[[abc')}
          => []
        return {loadstring('x="a\nbc"')}
          => []
        return {loadstring('x=5x')}
          => []
        return {loadstring('x=@')}
          => []
        return {loadstring('if x then')}
          => []
        return {loadstring('if x then\n\n')}
          => []
        return {loadstring('f(')}
          => []
        return {loadstring('a.b:c=1')}
          => []
        return {loadstring('a+1')}
          => []
        return {loadstring('for a do end')}
          => []
        return {loadstring('break')}
          => []
        return {loadstring('return ... ')}
          => [nil]
        return {loadstring('function f() return ... end')}
          => []
        return {loadstring('goto x')}
          => []
        return {loadstring('x=1//2')}
          => []
        return {loadstring('x=0x')}
          => []
        return {loadstring('x="\\300"')}
          => []
        return {loadstring('x=~1')}
          => []
        return {loadstring('local function f() end end')}
          => []
        return {loadstring('x = } ')}
          => []
        return {loadstring('return return')}
          => []
        return {loadstring('f\n(1)')}
          => []
        return {loadstring('local a <const> = 1')}
          => []
        return {loadstring('x=1;;')}
          => []
        return {loadstring('error("x")', '=abc')}
          => [nil]
        return {pcall(loadstring('error("x")', '=abc'))}
          => [nil, 'abc:1: x']
        return {pcall(loadstring('error("x")', '@abc'))}
          => [nil, 'abc:1: x']
        return {pcall(loadstring('error("x")', 'abc'))}
          => [nil, '[string "abc"]:1: x']
        return {pcall(loadstring('error("x")'))}
          => [nil, '[string "error("x")"]:1: x']
        return {pcall(loadstring('\nerror("x") local somethingverylongthatgoeson = 100000000000000000000000000000000000'))}
          => [nil, '[string "..."]:2: x']
        return {pcall(loadstring('error("x") local somethingverylongthatgoeson = 100000000000000000000000000000000000'))}
          => [nil, '[string "error("x") local somethingverylongthatgoeso..."]:1: x']
        loadstring('error("x")')()
          => error ERR [string "error("x")"]:1: x | error("x"):1
        return loadstring('error("x")')()
          => error ERR [string "error("x")"]:1: x | error("x"):1
        return select(2,loadstring('return '..string.rep('(',199)..'1'..string.rep(')',199)))
          => '[string "return ((((((((((((((((((((((((((((((((((((((((((((((((((((((((..."]:1: chunk has too many syntax levels'
        return select(2,loadstring('return '..string.rep('a..',250)..'1'))
          => '[string "return a..a..a..a..a..a..a..a..a..a..a..a..a..a..a..a..a..a..a...."]:1: chunk has too many syntax levels'
        return select(2,loadstring('return '..string.rep('not ',250)..'1'))
          => '[string "return not not not not not not not not not not not not not not ..."]:1: chunk has too many syntax levels'
        return select(2,loadstring('return '..string.rep('{',250)..'1'))
          => '[string "return {{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{..."]:1: chunk has too many syntax levels'
        return select(2,loadstring(string.rep('do ',250)..''))
          => '[string "do do do do do do do do do do do do do do do do do do do do do ..."]:1: chunk has too many syntax levels'
        return select(2,loadstring('x='))
          => '[string "x="]:1: unexpected symbol near '<eof>''
        return select(2,loadstring('x=1 1'))
          => '[string "x=1 1"]:1: unexpected symbol near '1''
        return select(2,loadstring('x="abc'))
          => '[string "x="abc"]:1: unfinished string near '<eof>''
        return select(2,loadstring('x=[[abc'))
          => '[string "x=[[abc"]:1: unfinished long string near '<eof>''
        return select(2,loadstring('x="a\nbc"'))
          => '[string "x="a..."]:1: unfinished string near '"a''
        return select(2,loadstring('x=5x'))
          => '[string "x=5x"]:1: malformed number near '5x''
        return select(2,loadstring('x=@'))
          => '[string "x=@"]:1: unexpected symbol near '@''
        return select(2,loadstring('if x then'))
          => '[string "if x then"]:1: 'end' expected near '<eof>''
        return select(2,loadstring('if x then\n\n'))
          => '[string "if x then..."]:3: 'end' expected (to close 'if' at line 1) near '<eof>''
        return select(2,loadstring('f('))
          => '[string "f("]:1: unexpected symbol near '<eof>''
        return select(2,loadstring('a.b:c=1'))
          => '[string "a.b:c=1"]:1: function arguments expected near '=''
        return select(2,loadstring('a+1'))
          => '[string "a+1"]:1: '=' expected near '+''
        return select(2,loadstring('a'))
          => '[string "a"]:1: '=' expected near '<eof>''
        return select(2,loadstring('a.b'))
          => '[string "a.b"]:1: '=' expected near '<eof>''
        return select(2,loadstring('for a do end'))
          => '[string "for a do end"]:1: '=' or 'in' expected near 'do''
        return select(2,loadstring('for a.b=1,2 do end'))
          => '[string "for a.b=1,2 do end"]:1: '=' or 'in' expected near '.''
        return select(2,loadstring('break'))
          => '[string "break"]:1: no loop to break near '<eof>''
        return select(2,loadstring('function f() return ... end'))
          => '[string "function f() return ... end"]:1: cannot use '...' outside a vararg function near '...''
        return select(2,loadstring('goto x'))
          => '[string "goto x"]:1: '=' expected near 'x''
        return select(2,loadstring('x=1//2'))
          => '[string "x=1//2"]:1: unexpected symbol near '/''
        return select(2,loadstring('x=0x'))
          => '[string "x=0x"]:1: malformed number near '0x''
        return select(2,loadstring('x="\\300"'))
          => '[string "x="\300""]:1: escape sequence too large near '"''
        return select(2,loadstring('x=~1'))
          => '[string "x=~1"]:1: unexpected symbol near '~''
        return select(2,loadstring('local function f() end end'))
          => '[string "local function f() end end"]:1: '<eof>' expected near 'end''
        return select(2,loadstring('x = } '))
          => '[string "x = } "]:1: unexpected symbol near '}''
        return select(2,loadstring('return return'))
          => '[string "return return"]:1: unexpected symbol near 'return''
        return select(2,loadstring('return 1 return'))
          => '[string "return 1 return"]:1: '<eof>' expected near 'return''
        return select(2,loadstring('f\n(1)'))
          => '[string "f..."]:2: ambiguous syntax (function call x new statement) near '(''
        return select(2,loadstring('local a <const> = 1'))
          => '[string "local a <const> = 1"]:1: unexpected symbol near '<''
        return select(2,loadstring('x=1;;'))
          => '[string "x=1;;"]:1: unexpected symbol near ';''
        return select(2,loadstring('x=[[a[[b]]c]]'))
          => '[string "x=[[a[[b]]c]]"]:1: '=' expected near ']''
        return select(2,loadstring('--[[ x'))
          => '[string "--[[ x"]:1: unfinished long comment near '<eof>''
        return select(2,loadstring('x=[=x'))
          => '[string "x=[=x"]:1: invalid long string delimiter near '[=''
        return select(2,loadstring('x={1,2'))
          => '[string "x={1,2"]:1: '}' expected near '<eof>''
        return select(2,loadstring('x={1 2}'))
          => '[string "x={1 2}"]:1: '}' expected near '2''
        return select(2,loadstring('x={[1]}'))
          => '[string "x={[1]}"]:1: '=' expected near '}''
        return select(2,loadstring('function f(a,) end'))
          => '[string "function f(a,) end"]:1: <name> or '...' expected near ')''
        return select(2,loadstring('function f(...,a) end'))
          => '[string "function f(...,a) end"]:1: ')' expected near ',''
        return select(2,loadstring('f{'))
          => '[string "f{"]:1: unexpected symbol near '<eof>''
        return select(2,loadstring('local x = function() '))
          => '[string "local x = function() "]:1: 'end' expected near '<eof>''
        return select(2,loadstring('while x do break x=1 end'))
          => '[string "while x do break x=1 end"]:1: 'end' expected near 'x''
        return select(2,loadstring('repeat until'))
          => '[string "repeat until"]:1: unexpected symbol near '<eof>''
        return select(2,loadstring('x,y'))
          => '[string "x,y"]:1: '=' expected near '<eof>''
        return select(2,loadstring('x(),y=1,2'))
          => '[string "x(),y=1,2"]:1: unexpected symbol near ',''
        return select(2,loadstring('(x)=1'))
          => '[string "(x)=1"]:1: syntax error near '=''
        return select(2,loadstring('x.1=1'))
          => '[string "x.1=1"]:1: '=' expected near '.1''
        return select(2,loadstring('"x":rep(1)'))
          => '[string ""x":rep(1)"]:1: unexpected symbol near '"x"''
        return select(2,loadstring('local '..string.rep('a,',200)..'a'))
          => '[string "local a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a..."]:1: main function has more than 200 local variables'
        return select(2,loadstring('local '..string.rep('a,',199)..'a'))
          => nil
        return select(2,loadstring('function f()\nlocal '..string.rep('a,',200)..'a end'))
          => '[string "function f()..."]:2: function at line 1 has more than 200 local variables'
        return select(2,loadstring('return {'..string.rep('{',150)..string.rep('}',150)..'}'))
          => nil
        return select(2,loadstring('f('..string.rep('1,',260)..'1)'))
          => '[string "f(1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1..."]:1: function or expression too complex near '1''
        return select(2,loadstring('f('..string.rep('1,',240)..'1)'))
          => nil
        return select(2,loadstring('return '..string.rep('1,',260)..'1'))
          => '[string "return 1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,..."]:1: function or expression too complex near '1''
        local s='' for i=1,61 do s=s..'local a'..i..'=1 ' end s=s..'return function() return 0' for i=1,61 do s=s..'+a'..i end return select(2,loadstring(s..' end'))
          => '[string "local a1=1 local a2=1 local a3=1 local a4=1 local a5=1 local a6..."]:1: function at line 1 has more than 60 upvalues'
        return tostring(loadstring('x=1e400')) == nil
          => nil
        """);
}
